/**
 * The controller's port has no TLS, so the CLI must not send the token there to read public status.
 *
 * @level gate
 */
import { execFile } from 'node:child_process';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import { program } from './command.js';

it.each([
  ['given to status', (url: string) => ['status', '--controller', url]],
  ['discovered by backup', () => ['backup']],
])('the CLI does not send KVORUM_TOKEN to a controller %s', async (_title, options) => {
  const received: (string | undefined)[] = [];
  const controller = createServer((request, response) => {
    received.push(request.headers.authorization);
    response.writeHead(503).end('{}');
  });
  const worker = createServer((request, response) => {
    if (request.url === '/ui/links.json') response.end(JSON.stringify({ livePage: urlOf(controller) }));
    else response.writeHead(503).end('{}');
  });
  const urlOf = (server: typeof worker) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const server of [controller, worker])
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));

  const env = { ...process.env, KVORUM_URL: urlOf(worker), KVORUM_TOKEN: 'secret' };
  const args = [program, ...options(urlOf(controller))];
  await new Promise((resolve) => execFile(process.execPath, args, { env }, resolve));
  for (const server of [controller, worker]) server.close();

  expect(new Set(received)).toEqual(new Set([undefined]));
});
