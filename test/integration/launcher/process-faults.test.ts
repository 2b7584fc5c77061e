/**
 * Tests that a process keeps running if its output is not read, or if it cannot start a child process.
 *
 * @level gate
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it, jest } from '@jest/globals';
import { until } from '../../support/until.js';

jest.setTimeout(120_000);

const root = new URL('../../../', import.meta.url).href;
let child: ChildProcess;

afterEach(() => void child.kill('SIGKILL'));

/** Runs `script`, and returns the first message that it sends, or else its exit code. */
function run(script: string): Promise<unknown> {
  const source = `
    import { createLogger } from '${root}platform/logger.js';
    import { AuditLog } from '${root}platform/access/audit-log.js';
    import { createChildProcessStarter } from '${root}node/backup/child-process-starter.js';
    const startChild = (onExit) => createChildProcessStarter('backup')(() => {}, onExit);
    process.on('disconnect', () => process.exit());
    ${script}`;
  child = spawn(process.execPath, ['--input-type=module', '--eval', source], {
    stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
    timeout: 60_000,
  });
  return new Promise((resolve) => child.once('message', resolve).once('exit', resolve));
}

it('keeps running while its log is not read, and resumes with complete lines', async () => {
  const outcome = await run(`
    const logger = createLogger({ level: 'info', format: 'json', fields: {} });
    startChild(() => {}).end();
    for (let line = 0; line < 4_000; line += 1) logger.info('x'.repeat(1_000));
    setInterval(() => logger.info('resumed'), 100);
    process.send('running');`);
  expect(outcome).toBe('running');
  let output = '';
  child.stdout?.on('data', (chunk) => (output += String(chunk)));
  await until(() => output.includes('resumed'));
  const lines = output.split('\n').slice(0, -1);
  expect(lines.map((line): unknown => JSON.parse(line)).length).toBeLessThan(4_000);
});

/** Writes more than a pipe holds, in log entries and audit records that need several writes each. */
const fillOutput = `
  const logger = createLogger({ level: 'info', format: 'json', fields: {} });
  const audit = new AuditLog('writes');
  for (let line = 0; line < 5; line += 1) {
    audit.append({ audit: 'allowed', verb: 'write', key: 'k'.repeat(90_000) });
    logger.info('x'.repeat(90_000));
  }`;

it('exits while its output is not read', async () => {
  expect(await run(`${fillOutput} process.exit(3);`)).toBe(3);
});

it('writes its whole backlog before it exits', async () => {
  // The stopped clock keeps the time limit from expiring on a slow host.
  await run(`${fillOutput} performance.now = () => 0; process.send('exiting', () => process.exit(3));`);
  const lines = child.stdout === null ? [] : (await text(child.stdout)).trimEnd().split('\n');
  expect(lines.map((line): unknown => JSON.parse(line))).toHaveLength(10);
});

it('reports a child process that cannot be started', async () => {
  // Node.js throws E2BIG synchronously, as it does ENOMEM.
  const outcome = await run(`
    process.env.OVERSIZED = 'x'.repeat(4_000_000);
    startChild((reason) => process.send(reason)).send({});`);
  expect(outcome).toContain('E2BIG');
});

it.each(['backup', 'log-archive'])('kills a %s process only once it stops responding', async (role) => {
  const outcome = await run(`
    import { subscribe } from 'node:diagnostics_channel';
    import { once } from 'node:events';
    let child, ping;
    const events = [];
    subscribe('child_process', (started) => (child = started.process));
    globalThis.setInterval = (callback) => ((ping = callback), { unref() {} });
    createChildProcessStarter('${role}')((message) => events.push(message), (reason) => events.push(reason));
    for (let count = 0; count < 30; count += 1) {
      ping();
      await once(child, 'message');
    }
    events.push('stopped');
    child.kill('SIGSTOP');
    for (let count = 0; count < 13; count += 1) ping();
    const [, signal] = await once(child, 'exit');
    process.send([...events, signal]);`);
  expect(outcome).toEqual(['stopped', 'no response for 120 s', 'SIGKILL']);
});
