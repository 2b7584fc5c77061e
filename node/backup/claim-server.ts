/**
 * Hands a folder out to the workers of a cluster, over connections under the cluster's key:
 *
 *   PUT /a/b   GET /a/b   DELETE /a/b   GET /?prefix=a/
 *
 * Nobody else gets past the handshake. Many workers send at once, so what comes goes to the disk as it comes.
 */
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer as createNetServer } from 'node:net';
import type { Server } from 'node:net';
import { finished, pipeline } from 'node:stream/promises';
import { accept } from '../../platform/stream/carrier.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import type { FolderTarget } from './folder-target.js';
import { TargetFailure } from './target.js';
import type { FailureKind, StoredFile } from './target.js';

const handshakeMs = 10_000;
/** A file of a backup has 64 MiB at most, and a little more once it is encrypted. */
const bytesMax = 128 * 1024 * 1024;
/** A slow disk holds up whoever sends; Node.js would refuse them after five minutes. */
const requestMs = 3_600_000;

const statusOf: Record<FailureKind, number> = { missing: 404, refused: 403, unreachable: 503 };

export function kindOfStatus(status: number): FailureKind {
  if (status === statusOf.missing) return 'missing';
  return status >= 500 ? 'unreachable' : 'refused';
}

export function createClaimServer(folder: FolderTarget, keys: ClusterKeys): Server {
  const options = { requestTimeout: requestMs };
  const server = createServer(options, (request, response) => void serve(folder, request, response));
  return createNetServer((socket) => {
    const refuse = () => socket.destroy();
    accept(socket, keys, handshakeMs, (carrier) => server.emit('connection', carrier), refuse);
  });
}

async function serve(
  folder: FolderTarget,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    await answer(folder, request, response);
  } catch (error) {
    // Half an answer must not look like a whole one.
    if (response.headersSent) return void response.destroy();
    // Who still sends would hear of a broken connection, and not why.
    await finished(request.resume()).catch(() => undefined);
    const kind = error instanceof TargetFailure ? error.kind : 'unreachable';
    response.writeHead(statusOf[kind]).end((error as Error).message);
  }
}

async function answer(
  folder: FolderTarget,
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
      throw new TargetFailure('refused', 'it takes PUT, GET and DELETE');
  }
  response.writeHead(204).end();
}

/** Throws where it is cut off. Whoever does not want all of it leaves the connection as it is. */
async function* partsOf(request: IncomingMessage): AsyncGenerator<Buffer> {
  let length = 0;
  const parts = request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
  for await (const part of parts) {
    length += part.length;
    if (length > bytesMax) throw new TargetFailure('refused', 'the file is too large');
    yield part;
  }
}

async function listOf(folder: FolderTarget, prefix: string): Promise<StoredFile[]> {
  const files: StoredFile[] = [];
  for await (const file of folder.list(prefix)) files.push(file);
  return files;
}
