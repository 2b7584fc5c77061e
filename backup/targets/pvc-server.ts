/**
 * HTTP server that exposes a backup directory to the workers, over connections secured with the cluster key:
 *
 *   PUT /a/b   GET /a/b   DELETE /a/b   GET /?prefix=a/
 *
 * Clients without the key fail the handshake. Uploads are streamed to disk, because many workers upload
 * concurrently.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createNetServer, type Server } from 'node:net';
import { finished, pipeline } from 'node:stream/promises';
import { accept } from '../../platform/stream/transport.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import type { DirectoryTarget } from './directory-target.js';
import { TargetError, type TargetErrorKind, type StoredFile } from './target.js';

const handshakeMs = 10_000;
/** Maximum upload size. A backup file has at most 64 MiB, plus encryption overhead. */
const bytesMax = 128 * 1024 * 1024;
/** Request timeout. A slow disk can delay uploads beyond the Node.js default of five minutes. */
const requestMs = 3_600_000;

const statusOf: Record<TargetErrorKind, number> = { missing: 404, refused: 403, unreachable: 503 };

/** Maps an HTTP error status from this server to the kind of target failure. */
export function failureKindForStatus(status: number): TargetErrorKind {
  if (status === statusOf.missing) return 'missing';
  return status >= 500 ? 'unreachable' : 'refused';
}

export function createPvcServer(folder: DirectoryTarget, keys: ClusterKeys): Server {
  const options = { requestTimeout: requestMs };
  const server = createServer(options, (request, response) => void serve(folder, request, response));
  return createNetServer((socket) => {
    const refuse = () => socket.destroy();
    accept(socket, keys, handshakeMs, (carrier) => server.emit('connection', carrier), refuse);
  });
}

async function serve(
  folder: DirectoryTarget,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    await answer(folder, request, response);
  } catch (error) {
    // Destroy the connection so that a partial response does not look complete.
    if (response.headersSent) return void response.destroy();
    // Drain the request first, or a client that is still uploading would see a reset instead of the error.
    await finished(request.resume()).catch(() => undefined);
    const kind = error instanceof TargetError ? error.kind : 'unreachable';
    response.writeHead(statusOf[kind]).end((error as Error).message);
  }
}

async function answer(
  folder: DirectoryTarget,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://volume');
  const name = decodeURIComponent(pathname.slice(1));
  switch (request.method) {
    case 'PUT':
      await folder.put(name, partsOf(request));
      break;
    case 'DELETE':
      await folder.delete(name);
      break;
    case 'GET':
      if (name !== '') return pipeline(await folder.get(name), response);
      response.end(JSON.stringify(await listOf(folder, searchParams.get('prefix') ?? '')));
      return;
    default:
      throw new TargetError('refused', 'it takes PUT, GET and DELETE');
  }
  response.writeHead(204).end();
}

/**
 * Yields the request body, and throws if it is truncated or too large. Stopping early leaves the connection
 * open.
 */
async function* partsOf(request: IncomingMessage): AsyncGenerator<Buffer> {
  let length = 0;
  const parts = request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
  for await (const part of parts) {
    length += part.length;
    if (length > bytesMax) throw new TargetError('refused', 'the file is too large');
    yield part;
  }
}

async function listOf(folder: DirectoryTarget, prefix: string): Promise<StoredFile[]> {
  const files: StoredFile[] = [];
  for await (const file of folder.list(prefix)) files.push(file);
  return files;
}
