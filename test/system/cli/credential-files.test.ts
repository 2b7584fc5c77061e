/**
 * The CLI reads `KVORUM_TOKEN_FILE` and `KVORUM_CA`, and reloads them while it runs.
 *
 * @level gate
 */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { RunningApi } from '../../integration/api/running-api.js';
import { withRotatingCredentials } from '../security/rotating-credentials.js';
import { kvorum } from './command.js';

jest.setTimeout(120_000);

const api = new RunningApi();
beforeAll(() => api.start());
afterAll(() => api.stop());

it('`kvorum lock` keeps its lock while the token and the CA are replaced', () =>
  withRotatingCredentials(api.url(''), async (environment, rotate) => {
    const stop = `${environment.KVORUM_CA ?? ''}.stop`;
    const command = ['sh', '-c', 'echo locked; until [ -e "$0" ]; do sleep 0.1; done', stop];
    let rotation = Promise.resolve();
    const { code, stderr } = await kvorum(['lock', 'key', '--ttl', '10s', '--', ...command], {
      environment,
      started: ({ stdout }) =>
        stdout?.once('data', () => {
          rotation = rotate().finally(() => writeFileSync(stop, ''));
        }),
    });
    await rotation;
    expect([code, stderr]).toEqual([0, '']);
    expect((await kvorum(['status'], { environment })).code).toBe(0);
  }));

it.each([
  ['KVORUM_TOKEN_FILE', 'whoami'],
  ['KVORUM_TOKEN_FILE', 'status'],
  ['KVORUM_CA', 'whoami'],
  ['KVORUM_CA', 'status'],
])('a missing file in %s makes `kvorum %s` exit with 2', async (variable, command) => {
  const environment = { KVORUM_URL: 'https://127.0.0.1:1', [variable]: '/absent' };
  const { code, stderr } = await kvorum([command], { environment });
  expect([code, stderr]).toEqual([2, expect.stringContaining('/absent')]);
});
