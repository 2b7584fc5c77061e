/**
 * The exit codes of the backup commands when the controller restarts or is down.
 *
 * @level gate
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import { kvorum } from './command.js';

it('reports an unknown outcome if a restarted controller does not know the backup', async () => {
  const running = { id: '2027-01-08T03-17-02Z', phase: 'Running', completedAtMs: 0 };
  const controller = createServer((request, response) => {
    if (request.method === 'POST') response.writeHead(202).end(JSON.stringify(running));
    else response.writeHead(404).end(JSON.stringify({ code: 'unknown-path', detail: 'No such backup.' }));
  });
  await once(controller.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(controller.address() as AddressInfo).port}`;

  const { code, stderr } = await kvorum(['backup', '--controller', url]).finally(() => controller.close());

  expect({ code, stderr }).toEqual({
    code: 5,
    stderr: expect.stringContaining(`backup ${running.id} may not have completed`),
  });
});

it.each(['backup', 'restore prefix/'])('`%s` exits with 3 while the controller is down', async (words) => {
  // The only server is a worker that reports a controller on a closed port.
  const worker = createServer((_request, response) => {
    response.end(JSON.stringify({ livePage: 'http://127.0.0.1:2' }));
  });
  await once(worker.listen(0, '127.0.0.1'), 'listening');
  const environment = { KVORUM_URL: `http://127.0.0.1:${(worker.address() as AddressInfo).port}` };

  const { code, stderr } = await kvorum(words.split(' '), { environment }).finally(() => worker.close());

  expect({ code, stderr }).toEqual({
    code: 3,
    stderr: expect.stringContaining('cannot reach the controller'),
  });
});
