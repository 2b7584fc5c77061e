/** Parameters, headers and error responses shared by operations in the OpenAPI specification. */
import { errorKinds, type ErrorCode } from '../../../core/errors.js';
import { versionPattern } from '../../service/key-versions.js';
import { keySchema, oneOfSchema } from './schema-builders.js';

const problemContent = { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } };
const etagPattern = '^"[1-9][0-9]*-[1-9][0-9]*"$';
const etag = {
  description: 'The version of the value, as `"epoch-seq"`. It is unique among the values of a key.',
  schema: { type: 'string', pattern: etagPattern },
};
const requiredEtagHeader = { ...etag, required: true };
const idempotentReplayHeader = {
  description: 'Present if this is the stored response to an earlier request with the same Idempotency-Key.',
  schema: { type: 'string', enum: ['true'] },
};
const digits = { type: 'string', pattern: '^[0-9]+$' };
const staleHeader = {
  description: 'For reads that any replica may serve: the maximum age of the result, in milliseconds.',
  schema: digits,
};
const waitedSecondsHeader = {
  description: 'With `wait`: the seconds between the arrival of the request and its last attempt.',
  schema: { type: 'string', pattern: '^[0-9]+[.][0-9]+$' },
};
const expiresInHeader = {
  description: 'With `includeTtl=true`: the remaining TTL in seconds, if the key has one.',
  schema: { type: 'string', pattern: '^[0-9]+([.][0-9]+)?$' },
};
export const idempotentReplayHeaders = { 'Idempotency-Replayed': idempotentReplayHeader };
export const waitedSecondsHeaders = { 'Kvorum-Waited-Seconds': waitedSecondsHeader };
/** The headers of the response to a successful write of one key. */
export const writeHeaders = { ETag: requiredEtagHeader, ...idempotentReplayHeaders };
/** The headers of the response to a successful read of one key. */
export const readHeaders = {
  ETag: requiredEtagHeader,
  'Kvorum-Stale-Ms': staleHeader,
  ...waitedSecondsHeaders,
  'Kvorum-Expires-In': expiresInHeader,
};
const requestIdSent = {
  description: 'Identifies the request in the worker log. Also returned for any request that sent one.',
  schema: { type: 'string', minLength: 1, maxLength: 128 },
};
const retryAfter = { required: true, description: 'Seconds to wait before retrying.', schema: digits };

/** Returns placeholders for the `responses` of an operation, which {@link groupErrorsByStatus} replaces. */
export function errorResponses(...codes: ErrorCode[]): Record<string, object> {
  return Object.fromEntries(codes.map((code) => [code, errorKinds[code]]));
}

/** Replaces the error codes in `responses` by one response per HTTP status, unless that status already has one. */
export function groupErrorsByStatus(responses: Record<string, object>): Record<string, object> {
  const codes = Object.keys(responses).filter((name): name is ErrorCode => name in errorKinds);
  const grouped = Object.fromEntries(Object.entries(responses).filter(([name]) => !(name in errorKinds)));
  for (const { status } of codes.map((code) => errorKinds[code])) {
    const all = codes.filter((code) => errorKinds[code].status === status);
    const description = all.map((code) => `${errorKinds[code].title} (\`${code}\`)`).join('; ');
    const headers = { ...ownHeaders(status), ...(status >= 500 ? { 'X-Request-Id': requestIdSent } : {}) };
    grouped[String(status)] ??= { description, headers, content: problemContent };
  }
  return grouped;
}

function ownHeaders(status: number): Record<string, object> {
  if (status === 429 || status === 503 || status === 507) return { 'Retry-After': retryAfter };
  if (status === 412) return { ETag: etag, ...waitedSecondsHeaders };
  if (status === 404) return { 'Kvorum-Stale-Ms': staleHeader, ...waitedSecondsHeaders };
  if (status === 401) return { 'WWW-Authenticate': { required: true, schema: { type: 'string' } } };
  if (status === 405) return { Allow: { required: true, schema: { type: 'string' } } };
  return {};
}

const commonErrors = errorResponses(
  'malformed-request',
  'malformed-key',
  'malformed-query',
  'unknown-parameter',
  'malformed-header',
  'unexpected-body',
  'method-not-allowed',
  'request-timeout',
  'uri-too-long',
  'expectation-failed',
  'overloaded',
  'headers-too-large',
  'not-implemented',
  'no-quorum',
  'partition-moving',
  'unavailable',
  'http-version-not-supported',
);
export const readErrorCodes = { ...commonErrors, ...errorResponses('key-not-found', 'precondition-failed') };
export const writeErrorCodes = {
  ...commonErrors,
  ...errorResponses('precondition-failed', 'idempotency-key-reused', 'outcome-unknown', 'disk-full'),
};

export function headerParameter(name: string, description: string, schema: object = { type: 'string' }) {
  return { name, in: 'header', required: false, description, schema };
}
export function queryParameter(name: string, description: string, schema: object) {
  return { name, in: 'query', required: false, description, schema };
}

/** Returns a boolean query parameter that defaults to false. */
export function booleanQueryParameter(name: string, description: string) {
  return queryParameter(name, description, { type: 'boolean', default: false });
}
/** Returns the `wait` query parameter of a blocking request. */
export function waitParameter(description: string) {
  return queryParameter('wait', description, { type: 'integer', minimum: 0, maximum: 60 });
}

const key = { name: 'key', required: true, schema: keySchema };
export const keyQueryParameter = {
  ...key,
  in: 'query',
  description:
    '1 to 1,024 bytes of UTF-8 without NUL. The key is not normalized. As in any query, `+` is a space.',
};
export const keyPathParameter = {
  ...key,
  in: 'path',
  description:
    'The key. `/` and `+` need no percent-encoding. ' +
    'Many HTTP clients normalize `..` and `//` in a path; use `?key=` for such keys.',
};
const entityTag = '(W/)?"[!#-~]*"';
const entityTags = { type: 'string', pattern: `^([*]|${entityTag}( *, *${entityTag})*)$` };
/** Schema of a parameter that contains a key version, with or without the quotes of an entity tag. */
export const versionParameter = { type: 'string', pattern: `^(${versionPattern}|"${versionPattern}")$` };
export const ifMatchParameter = headerParameter(
  'If-Match',
  'Requires the key to have one of these versions, or with `*` to exist.',
  entityTags,
);
export const ifNoneMatchParameter = headerParameter(
  'If-None-Match',
  'Requires the key to have none of these versions, or with `*` to be absent.',
  entityTags,
);
export const idempotencyKeyParameter = headerParameter(
  'Idempotency-Key',
  '1 to 255 printable ASCII characters: a retry returns the first response. Scoped to the key that is written.',
  { type: 'string', minLength: 1, maxLength: 255, pattern: '^[ -~]+$' },
);
export const requestIdParameter = headerParameter(
  'X-Request-Id',
  'A request ID of 1 to 128 visible ASCII characters, for correlation with logs.',
);
export const consistencySchema = { ...oneOfSchema('linearizable', 'eventual'), default: 'linearizable' };
export const readParameters = [
  queryParameter(
    'consistency',
    'With `eventual`, any replica may respond with committed, possibly stale data.',
    consistencySchema,
  ),
  queryParameter(
    'minVersion',
    'Allows any replica that has reached this version to respond.',
    versionParameter,
  ),
  ifMatchParameter,
  ifNoneMatchParameter,
  requestIdParameter,
];
