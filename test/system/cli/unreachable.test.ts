/**
 * Tests that an unreachable cluster is never mistaken for a missing key, by running five commands against
 * each kind of failure. `unreachable-other-commands.test.ts` covers the remaining commands.
 *
 * @level full
 */
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { hostileServer, serverFaults, type HostileServer } from '../client/hostile-server.js';
import { startStubServer } from './stub-server.js';
import { kvorum } from './command.js';

jest.setTimeout(240_000);

/** The commands under test. `unsure` is the exit code when the outcome is unknown. */
const commands = {
  get: { words: ['get', 'key'], unsure: 3 },
  put: { words: ['put', 'key', 'value'], unsure: 5 },
  rm: { words: ['rm', 'key'], unsure: 5 },
  status: { words: ['status'], unsure: 3 },
  explain: { words: ['explain', 'key'], unsure: 3 },
};

const closers: (() => void)[] = [];

afterEach(() => {
  for (const close of closers.splice(0)) close();
});

async function hostile(fault: keyof typeof serverFaults): Promise<HostileServer> {
  const server = await hostileServer(serverFaults[fault]);
  closers.push(server.close);
  return server;
}

const responses = [
  { status: 401, code: 'unauthorized', ending: 4 },
  { status: 403, code: 'origin-not-allowed', ending: 4 },
  { status: 503, code: 'no-quorum', ending: 3 },
  { status: 429, code: 'overloaded', ending: 3 },
  { status: 507, code: 'disk-full', ending: 3 },
  { status: 400, code: 'malformed-key', ending: 2 },
  { status: 404, code: 'unknown-path', ending: 2 },
  // Responses from a proxy.
  { status: 404, code: '', ending: 3 },
  { status: 200, code: '', ending: 'unsure' },
] as const;

// A command that times out during an attempt reports an unknown outcome. On a busy host, this can happen even
// though every attempt is rejected.
jest.retryTimes(2, { logErrorsBeforeRetry: true });

describe.each(Object.entries(commands))('kvorum %s', (_name, { words, unsure }) => {
  /** Returns the exit code, and checks that nothing was written to stdout. */
  async function codeAt(endpoint: string, timeout = '3s'): Promise<number> {
    const { code, stdout, stderr } = await kvorum([...words, '--endpoint', endpoint, '--timeout', timeout]);
    expect(stdout.toString()).toBe('');
    expect(stderr).toMatch(/^kvorum: /);
    return code;
  }

  it(`the CLI exits with 3 if the connection is refused, and with ${unsure} if no complete response arrives`, async () => {
    const { url, close } = await hostile('is silent');
    close();
    const names = Object.keys(serverFaults) as (keyof typeof serverFaults)[];
    const codes = names.map(async (name) => [name, await codeAt((await hostile(name)).url, '1s')]);
    const [rejected, ...silent] = await Promise.all([codeAt(url), ...codes]);
    expect(rejected).toBe(3);
    expect(silent).toEqual(names.map((name) => [name, unsure]));
  });

  it('the CLI exits with 2 if the endpoint or the token is malformed', async () => {
    const addresses = ['localhost:74011', 'ftp://store'];
    expect(await Promise.all(addresses.map((address) => codeAt(address)))).toEqual([2, 2]);
    expect((await kvorum(words, { environment: { KVORUM_TOKEN: 'clé' } })).code).toBe(2);
  });

  it('the CLI maps each HTTP error response to its exit code', async () => {
    const found = responses.map(async ({ status, code }) => {
      const { url, close } = await startStubServer(status, code);
      closers.push(close);
      return codeAt(url);
    });
    const expected = responses.map(({ ending }) => (ending === 'unsure' ? unsure : ending));
    expect(await Promise.all(found)).toEqual(expected);
  });
});

describe('Ctrl-C', () => {
  it.each([
    { name: 'get', message: '' },
    { name: 'put', message: 'the write may have been applied' },
    { name: 'rm', message: 'the write may have been applied' },
  ] as const)('terminates $name with exit status 130', async ({ name, message }) => {
    const { url, requests } = await hostile('is silent');
    const { code, stderr } = await kvorum([...commands[name].words, '--endpoint', url], {
      started(child) {
        const timer = setInterval(() => {
          if (requests() > 0 && child.kill('SIGINT')) clearInterval(timer);
        }, 20);
      },
    });
    expect(code).toBe(130);
    expect(stderr).toContain(message);
  });
});
