/**
 * HTTP server that exposes a backup directory to the workers, over connections secured with the cluster key:
 *
 *   PUT /a/b   GET /a/b   DELETE /a/b   GET /?prefix=a/
 *
 * Clients without the key fail the handshake. Uploads are streamed to disk, because many workers upload
 * concurrently.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import { finished, pipeline } from 'node:stream/promises';
import type { LimitName } from '../../core/rejections.js';
import { clusterKeyTls } from '../../platform/stream/transport.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import type { DirectoryTarget } from './directory-target.js';
import { TargetError, type TargetErrorKind, type StoredFile } from './target.js';
import { HttpProtocol } from '../../platform/admission/http-protocol.js';
import { Listener } from '../../platform/admission/listener.js';

/**
 * Maximum size of one uploaded backup file, in bytes. It is well above the largest expected file, which is 64
 * MiB plus encryption overhead.
 */
const maxUploadBytes = 128 * 1024 * 1024;

const statusByKind: Record<TargetErrorKind, number> = { missing: 404, refused: 403, unreachable: 503 };

/** Converts an HTTP error status from the backup volume server to the corresponding kind of `TargetError`. */
export function httpStatusToErrorKind(status: number): TargetErrorKind {
  if (status === statusByKind.missing) return 'missing';
  return status >= 500 ? 'unreachable' : 'refused';
}

/**
 * Returns a server that is not listening yet.
 *
 * @param countRejection - Called for each connection that is closed at a limit.
 */
export function createBackupFileServer(
  directory: DirectoryTarget,
  keys: ClusterKeys,
  countRejection: (limit: LimitName) => void,
): Server {
  const handle = (request: IncomingMessage, response: ServerResponse) => {
    const fail = (error: unknown) => sendError(error, request, response);
    void handleRequest(directory, request, response).catch(fail);
  };
  const listener: Listener = new Listener({
    faults: { countRejection },
    tls: clusterKeyTls(keys),
    onPlaintext: ({ socket }) => socket.destroy(),
    onTls(admission) {
      admission.socket.once('secure', () => {
        if (admission.markAuthenticated()) http.serve(admission);
        else admission.socket.destroy();
      });
    },
  });
  const http = new HttpProtocol(listener.pools, handle, () => true);
  return listener.server;
}

async function sendError(error: unknown, request: IncomingMessage, response: ServerResponse): Promise<void> {
  // Destroy the connection so that a partial response does not look complete.
  if (response.headersSent) return void response.destroy();
  // Drain the request first, or a client that is still uploading would see a reset instead of the error.
  await finished(request.resume()).catch(() => undefined);
  const kind = error instanceof TargetError ? error.kind : 'unreachable';
  response.writeHead(statusByKind[kind]).end((error as Error).message);
}

async function handleRequest(
  directory: DirectoryTarget,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://volume');
  const name = decodeURIComponent(pathname.slice(1));
  if (request.method === 'GET') {
    if (name !== '') return pipeline(await directory.get(name), response);
    const files: StoredFile[] = [];
    for await (const file of directory.list(searchParams.get('prefix') ?? '')) files.push(file);
    response.end(JSON.stringify(files));
    return;
  }
  if (request.method === 'PUT') await directory.put(name, readBody(request));
  else if (request.method === 'DELETE') await directory.delete(name);
  else throw new TargetError('refused', 'unsupported method: use PUT, GET or DELETE');
  response.writeHead(204).end();
}

/**
 * Yields the body of an upload request, and throws if the body is truncated or too large. The connection
 * stays open if the caller stops iterating before the end of the body.
 */
async function* readBody(request: IncomingMessage): AsyncGenerator<Buffer> {
  let length = 0;
  const chunks = request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
  for await (const chunk of chunks) {
    length += chunk.length;
    if (length > maxUploadBytes) throw new TargetError('refused', 'the uploaded backup file is too large');
    yield chunk;
  }
}
