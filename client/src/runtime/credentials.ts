/** Chooses the token, the trusted CAs and the HTTP implementation from the options and the environment. */
import { invalidRequestError } from '../errors.js';
import { createFetchClient, runtimeFetch, type Fetch } from '../transport/fetch.js';
import type { HttpClient } from '../transport/http-client.js';
import { TokenSource, type Token } from '../transport/token-source.js';
import { createFileReader, fileCacheMs } from './credential-file.js';
import { createNodeClient } from './node-client.js';
import { isNode, readEnvironment } from './node-modules.js';

interface CredentialOptions {
  token?: Token | undefined;
  tokenFile?: string | undefined;
  caFile?: string | undefined;
  fetch?: Fetch | undefined;
}

const loopbackHost = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** @throws InvalidRequestError if the options conflict or the token file cannot be read. */
export function createTokenSource(
  endpoints: readonly string[],
  { token, tokenFile }: CredentialOptions,
): TokenSource {
  if (token !== undefined && tokenFile !== undefined)
    throw invalidRequestError('Specify either `token` or `tokenFile`, not both');
  if (token !== undefined) return new TokenSource(token);
  // The application did not choose these endpoints for a token from the environment.
  const insecure = tokenFile === undefined ? endpoints.filter(isInsecure) : [];
  const variable = tokenFile === undefined ? readEnvironment('KVORUM_TOKEN') : undefined;
  if (variable !== undefined) return new TokenSource(variable, undefined, insecure);
  const read = createFileReader('token', tokenFile ?? readEnvironment('KVORUM_TOKEN_FILE'));
  if (insecure.length < endpoints.length) read();
  return new TokenSource(read, fileCacheMs, insecure);
}

/** @throws InvalidRequestError if the options conflict or the CA file cannot be read. */
export function createHttpClient(
  endpoints: readonly string[],
  { caFile, fetch }: CredentialOptions,
): HttpClient {
  if (fetch !== undefined && caFile !== undefined)
    throw invalidRequestError('`caFile` has no effect on a custom `fetch`: configure the CA there');
  if (fetch !== undefined) return createFetchClient(fetch);
  const readCa = createFileReader('CA', caFile ?? readEnvironment('KVORUM_CA'));
  const usesCa = caFile !== undefined || endpoints.some((endpoint) => endpoint.startsWith('https:'));
  // The standard `fetch` has no option for a CA.
  return (usesCa && readCa() !== '') || isNode() ? createNodeClient(readCa) : createFetchClient(runtimeFetch);
}

function isInsecure(endpoint: string): boolean {
  const { protocol, hostname } = new URL(endpoint);
  return protocol === 'http:' && !loopbackHost.test(hostname);
}
