/**
 * `/v1/multiplex`: many independent `/v1/kv` requests in one HTTP request. Clients use it to combine concurrent
 * calls.
 *
 * Each request takes the same path as one that arrives alone, so validation, authorization, rate limits,
 * idempotency, auditing and metrics apply to it separately.
 */
import { Buffer } from 'node:buffer';
import * as z from 'zod';
import type { KvorumError } from '../../../core/errors.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { notAppliedError } from '../../service/json-fields.js';
import { boundedArraySchema, strictObjectSchema, validateJson } from '../../service/json-validation.js';
import { base64FieldSchema, textFieldSchema } from '../../service/write-field-schemas.js';
import { malformedQueryError } from '../../service/write.js';
import type { Endpoint, HttpCaller, RespondCallback, Route } from '../endpoint.js';
import { parseJson } from '../json-body.js';
import { parseQuery, type PathAndQuery } from '../key-path.js';
import { rejectConditionalHeaders } from '../request-fields.js';
import type { MultiplexRequest } from '../request-types.js';
import { createRequestHead, type RequestHead } from '../server/request-head.js';
import { KvEndpoint } from './kv-endpoint.js';
import type { KeyCommand } from './kv-request.js';
import { multiplexMediaType, MultiplexStream } from './multiplex-stream.js';

const requestsMax = 256;
const noBody = new Uint8Array(0);

const headerSchema = z.string().regex(/^[ -~]*$/, 'must be printable ASCII');
const itemSchema = strictObjectSchema(
  {
    method: z.enum(['GET', 'PUT', 'DELETE', 'POST'], 'must be GET, PUT, DELETE or POST'),
    query: z
      .string()
      .regex(/^[!-~]*$/, 'must be percent-encoded')
      .describe('The query string of the `/v1/kv` request, without `?`.'),
    contentType: headerSchema.optional(),
    ifMatch: headerSchema.optional(),
    ifNoneMatch: headerSchema.optional(),
    idempotencyKey: headerSchema.optional(),
    body: textFieldSchema.optional(),
    bodyBase64: base64FieldSchema.optional(),
  },
  { atMostOne: [['body', 'bodyBase64']] },
);

type Item = z.output<typeof itemSchema>;

export const multiplexSchema = boundedArraySchema(itemSchema, requestsMax).describe(
  'Independent requests to `/v1/kv`. They run concurrently, in no particular order.',
);
const compiledSchema = z.compile(multiplexSchema);

type ParsedRequest = MultiplexRequest & { items: readonly Item[] };

export class MultiplexEndpoint implements Endpoint<ParsedRequest> {
  readonly bodyBytesMax = 1024 * 1024;
  readonly executesCommands = true;

  /** @param keys - The route that serves the individual requests. */
  constructor(private readonly keys: Route) {}

  bodyTooLarge(): KvorumError {
    return notAppliedError(
      'body-too-large',
      `multiplexed requests are at most ${this.bodyBytesMax} bytes long`,
    );
  }

  accept(head: RequestHead, { query }: PathAndQuery): ParsedRequest {
    parseQuery(query, []);
    rejectConditionalHeaders(head);
    if (head.idempotencyKey !== null)
      throw notAppliedError(
        'malformed-header',
        'set idempotencyKey on each request instead of Idempotency-Key',
      );
    return { type: 'multiplex', items: [] };
  }

  complete(request: ParsedRequest, body: Uint8Array): ParsedRequest {
    return { ...request, items: validateJson(compiledSchema, parseJson(body), 'the body', 'request') };
  }

  perform({ items }: ParsedRequest, caller: HttpCaller, respond: RespondCallback): void {
    // The requests start only once the server has accepted the stream, so any other response means that
    // nothing was applied.
    const source = new MultiplexStream(items.length, caller.memory, (stream) => {
      for (const [index, item] of items.entries()) {
        const body = bodyOf(item);
        const target = { path: '/v1/kv', query: item.query };
        const request = { head: headOf(item, body), target, body, isFirst: index === 0 };
        caller.dispatch(this.keys, request, (response) => stream.add(index, response, item.method === 'GET'));
      }
    });
    // `X-Accel-Buffering` keeps NGINX from holding back the responses that are ready.
    const headers = [
      'Content-Type',
      multiplexMediaType,
      'Cache-Control',
      'no-store',
      'X-Accel-Buffering',
      'no',
    ];
    respond({ status: 200, headers, body: '', source });
  }
}

/** `/v1/kv` without blocking requests, which could not be canceled or revoked individually. */
export class NonBlockingKvEndpoint extends KvEndpoint {
  override accept(head: RequestHead, target: PathAndQuery): KeyCommand {
    const command = super.accept(head, target);
    if ('waitMs' in command && (command.waitMs ?? 0) > 0)
      throw malformedQueryError('a request with wait cannot be multiplexed');
    // Only a plain read can omit a large value, which must wait for its turn as a separate request.
    if (command.type === 'getVersion' || (command.type === 'get' && command.includeTtl))
      throw notAppliedError('body-too-large', 'send a read with version or includeTtl alone');
    if (command.type === 'get') command.isMultiplexed = true;
    return command;
  }
}

function bodyOf({ body, bodyBase64 }: Item): Uint8Array {
  if (body !== undefined) return Buffer.from(body);
  return bodyBase64 === undefined ? noBody : Buffer.from(bodyBase64, 'base64');
}

function headOf(item: Item, body: Uint8Array): RequestHead {
  const head = createRequestHead(item.method, `/v1/kv?${item.query}`);
  head.contentLength = body.length;
  head.contentType = item.contentType?.trim() ?? null;
  head.ifMatch = item.ifMatch?.trim() ?? null;
  head.ifNoneMatch = item.ifNoneMatch?.trim() ?? null;
  if (item.idempotencyKey !== undefined && isRuleEnabled('multiplexed-write-keeps-idempotency-key'))
    head.idempotencyKey = item.idempotencyKey.trim();
  return head;
}
