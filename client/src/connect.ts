/** `connect`: creates a client from endpoints, credentials and timeouts. */
import { text } from './codecs.js';
import type { Collection } from './collection.js';
import { invalidRequestError } from './errors.js';
import { runtimeFetch, type Fetch } from './transport/fetch.js';
import { HttpCollection } from './http-collection.js';
import { Transport } from './transport/transport.js';
import type { Token } from './transport/token-source.js';

/** Options for {@link connect}. */
export interface ConnectOptions {
  /** Bearer token, or a function that returns one. Defaults to the environment variable `KVORUM_TOKEN`. */
  token?: Token | undefined;
  /**
   * Default timeout per call, in milliseconds.
   *
   * @defaultValue 15000
   */
  timeoutMs?: number | undefined;
  /** Custom `fetch` implementation. Defaults to the global `fetch`. */
  fetch?: Fetch | undefined;
}

/**
 * Default timeout per client call, in milliseconds. A worker may take five seconds to respond with 503, so
 * the timeout is long enough for a retry after such a response.
 */
const defaultTimeoutMs = 15_000;

/** Default endpoints: the four workers of a local cluster. All are listed so that requests can fail over. */
const localEndpoints =
  'http://localhost:7401,http://localhost:7402,http://localhost:7403,http://localhost:7404';

/**
 * Creates a client. No request is sent until the first call, and the client does not need to be closed. It
 * uses one endpoint at a time and fails over to the others.
 *
 * @param addresses - Worker URLs, as an array or a comma-separated string. Defaults to the environment
 *   variable `KVORUM_URL`, or else to the local cluster on ports 7401 to 7404.
 * @param options - Token, default timeout (15,000 ms) and custom `fetch`.
 * @returns A collection of all keys, with UTF-8 string values.
 * @throws {@link InvalidRequestError} if the list is empty or an address is not an HTTP or HTTPS URL.
 * @example
 * const kv = connect('http://localhost:7401');
 * await kv.put('greeting', 'hello');
 */
export function connect(
  addresses: string | readonly string[] = readEnvironment('KVORUM_URL') ?? localEndpoints,
  {
    token = readEnvironment('KVORUM_TOKEN'),
    timeoutMs = defaultTimeoutMs,
    fetch = runtimeFetch,
  }: ConnectOptions = {},
): Collection<string> {
  const endpoints = (typeof addresses === 'string' ? addresses.split(',') : addresses).map(parseEndpoint);
  if (endpoints.length === 0)
    throw invalidRequestError('At least one address is required', 'malformed-address');
  return new HttpCollection(new Transport({ endpoints, token, timeoutMs, fetch }), '', text);
}

function parseEndpoint(address: string): string {
  const trimmed = address.trim();
  try {
    // The URL parser also rejects out-of-range ports.
    new URL(trimmed);
    if (/^https?:\/\/[^/?#@]+[^?#]*$/.test(trimmed)) return trimmed.replace(/\/+$/, '');
  } catch {
    // An invalid URL is reported below.
  }
  const message = `Invalid address '${trimmed}': expected a URL such as http://localhost:7401`;
  throw invalidRequestError(message, 'malformed-address');
}

/** Reads an environment variable. Returns undefined if it is empty, in browsers, or if Deno denies access. */
function readEnvironment(name: string): string | undefined {
  const { process } = globalThis as { process?: { env?: Record<string, string | undefined> } };
  try {
    const value = process?.env?.[name];
    return value === '' ? undefined : value;
  } catch {
    return undefined;
  }
}
