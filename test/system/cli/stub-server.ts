/** An HTTP server that gives the same response to every request. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Starts the server. It responds with a problem document, or with a non-Kvorum HTML page if `code` is ''. */
export async function startStubServer(
  status: number,
  code: string,
): Promise<{ url: string; close: () => void }> {
  const server = createServer((request, response) => {
    request.resume().on('end', () => {
      const problem = { code, applied: 'nothing', status, detail: 'So it is.' };
      response.writeHead(status, { 'Content-Type': 'application/problem+json' });
      response.end(code === '' ? '<html>404</html>' : JSON.stringify(problem));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, close: () => server.close().closeAllConnections() };
}
