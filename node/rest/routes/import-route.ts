/** `/v1/import`: passes the request body to the import operation as it arrives. */
import type { Express, Request, Response } from 'express';
import { KvorumError } from '../../../core/errors.js';
import { sendJson, rejectOtherMethods, sendResponse } from '../../../platform/http/probe-routes.js';
import { toAsciiJson, problemDetails, problemResponse } from '../../../platform/http/response.js';
import { randomId } from '../../../platform/random.js';
import { ImportError, type ImportResult, type ImportSettings } from '../../service/import/file-importer.js';
import type { KvService, ServiceMetrics } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import { clientNameOf, type AuthContext, type RequestAuthorizer } from '../auth/authorizer.js';
import { authorizeRequest } from '../auth/auth-middleware.js';
import { parseQuery, splitRequestTarget } from '../key-path.js';
import { checkIdempotencyKey, parseBooleanParameter, rejectConditionalHeaders } from '../request-fields.js';
import type { MemoryBudget, Reservation } from '../../../core/memory/memory-budget.js';
import { outOfMemory } from '../../service/request-memory.js';

export const importPath = '/v1/import';
export const importParameters = ['partial', 'onConflict', 'dryRun'];

export interface ImportServices {
  service: KvService;
  authorizer: RequestAuthorizer | null;
  requestMetrics: Pick<ServiceMetrics, 'count'>;
  memory: MemoryBudget;
}

type RequestOptions = Pick<ImportSettings, 'isPartial' | 'onConflict' | 'isDryRun'>;

export function addImportRoute(
  app: Express,
  { service, authorizer, requestMetrics, memory: budget }: ImportServices,
): void {
  const handle = async (request: Request, response: Response) => {
    response.once('finish', () => requestMetrics.count(request.method, response.statusCode));
    const auth = authorizeRequest(authorizer, request, { type: 'import' });
    const options = parseOptions(request);
    const idempotencyKey = checkIdempotencyKey(request.get('Idempotency-Key') ?? null) || randomId();
    const memory = budget.open('requests', clientNameOf(auth));
    const file = service.createImport(toCaller(auth, request, memory), {
      ...options,
      idempotencyKey,
      throttle: () => waitForCapacity(request, authorizer, auth),
    });
    try {
      const body = reclaimableBody(
        memory,
        authorizer === null ? request : throttleBody(request, authorizer, auth),
      );
      sendJson(response, formatResult(await file.run(body), options));
    } catch (error) {
      if (error instanceof ImportEvictedError) {
        const problem = `The upload was too slow: ${outOfMemory.detail}`;
        sendError(response, file.failure('import-interrupted', problem));
        return;
      }
      if (error instanceof ImportError) sendError(response, error);
      // A client that has disconnected is not a failure of the server.
      else if (error !== request.errored && !request.socket.destroyed) throw error;
    } finally {
      memory.release();
    }
  };
  app.put(importPath, handle);
  app.post(importPath, handle);
  rejectOtherMethods(app, importPath, 'PUT, POST');
}

/**
 * Extends `auth` in place with the request details that make it a `Caller`, and returns it. The object must
 * not be copied, because the authorizer records the authenticated client on the original.
 */
function toCaller(auth: AuthContext, request: Request, memory: Reservation): Caller {
  const traceparent = request.get('traceparent') ?? null;
  const fields = { method: request.method, bodyBytes: 0, isGone: false, authorized: null };
  return Object.assign(auth, fields, { memory, traceparent, onRevoked: () => undefined });
}

class ImportEvictedError extends Error {}

/** Yields the chunks of a body. Throws `ImportEvictedError` if `memory` is reclaimed while the client is awaited. */
async function* reclaimableBody(memory: Reservation, body: AsyncIterable<Uint8Array>) {
  const iterator = body[Symbol.asyncIterator]();
  for (;;) {
    const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
      memory.allowReclaim(() => reject(new ImportEvictedError()));
      iterator.next().then(resolve, reject);
    });
    memory.preventReclaim();
    if (next.done === true) return;
    yield next.value;
  }
}

function parseOptions(request: Request): RequestOptions {
  rejectConditionalHeaders({
    ifMatch: request.get('If-Match') ?? null,
    ifNoneMatch: request.get('If-None-Match') ?? null,
  });
  const parameters = parseQuery(splitRequestTarget(request.originalUrl).query, importParameters);
  const onConflict = parameters.get('onConflict') ?? null;
  const isDryRun = parseBooleanParameter(parameters, 'dryRun');
  if (onConflict !== null && onConflict !== 'skip' && onConflict !== 'overwrite')
    throw new KvorumError('malformed-query', 'onConflict must be skip or overwrite');

  if (isDryRun && onConflict === null) throw new KvorumError('malformed-query', 'dryRun requires onConflict');
  const isPartial = parseBooleanParameter(parameters, 'partial');
  return { isPartial, onConflict, isDryRun };
}

function formatResult(result: ImportResult, { onConflict }: RequestOptions): object {
  const { stored, counts, samples: sampleKeys } = result;
  const { created, replaced, unchanged, skipped } = counts;
  const notStored = Object.entries({ expired: counts.expired, conflicts: counts.conflict });
  return {
    rows: stored,
    ...Object.fromEntries(notStored.filter(([, count]) => count > 0)),
    ...(onConflict === null ? {} : { created, replaced, unchanged, skipped, sampleKeys }),
  };
}

function sendError(response: Response, { code, detail, applied, failure }: ImportError): void {
  const body = `${toAsciiJson({ ...problemDetails(code, detail), applied, ...failure })}\n`;
  sendResponse(response, { ...problemResponse(code, detail), body });
}

/**
 * Number of request body bytes that are read between two rate limit checks. A smaller import is never
 * delayed.
 */
const burstBytes = 128 * 1024;
/**
 * Maximum duration of one sleep while an import is throttled, in milliseconds. Longer delays are split, so
 * that a closed connection is noticed.
 */
const stepMsMax = 250;

/**
 * Yields the chunks of a request body, counting them against the client's rate limit and pausing when it is
 * exceeded.
 */
async function* throttleBody(request: Request, authorizer: RequestAuthorizer, auth: AuthContext) {
  let uncheckedBytes = 0;
  for await (const chunk of request as AsyncIterable<Uint8Array>) {
    uncheckedBytes += chunk.length;
    if (uncheckedBytes > burstBytes) {
      uncheckedBytes = chunk.length;
      await waitForCapacity(request, authorizer, auth);
    }
    authorizer.charge(auth, chunk.length);
    yield chunk;
  }
}

/** Resolves when a throttled import may continue. Rejects if the connection closes in the meantime. */
async function waitForCapacity({ socket }: Request, authorizer: RequestAuthorizer | null, auth: AuthContext) {
  for (;;) {
    // Time that the worker spends is not the client's inactivity, so it restarts the idle timeout.
    socket.setTimeout(socket.timeout ?? 0);
    const delayMs = authorizer?.delayMs(auth) ?? 0;
    if (delayMs <= 0) return;
    if (socket.destroyed) throw new Error('the connection closed while the import was throttled');
    await new Promise((resolve) => setTimeout(resolve, Math.min(delayMs, stepMsMax)));
  }
}
