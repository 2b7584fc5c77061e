/** `kvorum backup` when the controller has started a backup but cannot report its result. */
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
