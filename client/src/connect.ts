/** `connect`: creates a client from endpoints, credentials and timeouts. */
import { checkArguments } from './arguments.js';
import { text } from './codecs.js';
import type { Collection } from './collection.js';
import { invalidRequestError } from './errors.js';
import { createHttpClient, createTokenSource } from './runtime/credentials.js';
import { nodeModule, readEnvironment } from './runtime/node-modules.js';
import type { Defer } from './transport/batcher.js';
import type { Fetch } from './transport/fetch.js';
import { HttpCollection } from './http-collection.js';
import { Transport } from './transport/transport.js';
import type { Token } from './transport/token-source.js';

/** Options for {@link connect}. */
export interface ConnectOptions {
  /**
   * Bearer token, or a function that returns one. An empty string disables authentication.
   *
   * Without `token` and `tokenFile`, the client uses the environment variable `KVORUM_TOKEN`, the file named
   * by `KVORUM_TOKEN_FILE`, or `/etc/kvorum/token` if it exists. It sends such a token only over HTTPS or to
   * a loopback address.
   */
  token?: Token | undefined;
  /**
   * Path of a file that contains the bearer token. The file is reloaded when it changes, and after the server
   * has rejected the token. Cannot be combined with `token`.
   */
  tokenFile?: string | undefined;
  /**
   * Path of a PEM file with the only CA certificates to trust. The file is reloaded when it changes, and after
   * a certificate error. Defaults to the environment variable `KVORUM_CA`, or to `/etc/kvorum/ca.crt` if it
   * exists. Without a file, the runtime's trust store applies. Cannot be combined with `fetch`.
   */
  caFile?: string | undefined;
  /**
   * Default timeout per call, in milliseconds.
   *
   * @defaultValue 15000
   */
  timeoutMs?: number | undefined;
  /**
   * Custom `fetch` implementation, which is then also responsible for TLS. By default, the client uses
   * `node:http` and `node:https` in Node.js, and the global `fetch` in other runtimes.
   */
  fetch?: Fetch | undefined;
  /**
   * Combines concurrent single-key calls into one HTTP request. Each call keeps its own result, timeout and
   * abort signal. Disable it if a proxy buffers responses, or if a proxy or a custom `fetch` must see each call.
   *
   * @defaultValue true
   */
  autoBatch?: boolean | undefined;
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
 * @param options - Credentials, default timeout (15,000 ms), automatic batching and custom `fetch`.
 * @returns A collection of all keys, with UTF-8 string values.
 * @throws {@link InvalidRequestError} if the list is empty, an address is not an HTTP or HTTPS URL, or a token
 *   or CA file cannot be read.
 * @example
 * const kv = connect('http://localhost:7401');
 * await kv.put('greeting', 'hello');
 */
export function connect(
  addresses: string | readonly string[] = readEnvironment('KVORUM_URL') ?? localEndpoints,
  options: ConnectOptions = {},
): Collection<string> {
  checkArguments(arguments, {
    addresses: ['string', 'array', 'undefined'],
    options: {
      token: ['string', 'function'],
      tokenFile: 'string',
      caFile: 'string',
      timeoutMs: 'non-negative number',
      fetch: 'function',
      autoBatch: 'boolean',
    },
  });
  const endpoints = (typeof addresses === 'string' ? addresses.split(',') : addresses).map(parseEndpoint);
  if (endpoints.length === 0)
    throw invalidRequestError('At least one address is required', 'malformed-address');
  const { timeoutMs = defaultTimeoutMs, autoBatch = true } = options;
  const tokens = createTokenSource(endpoints, options);
  const http = createHttpClient(endpoints, options);
  const defer = autoBatch ? chooseDefer(options) : undefined;
  return new HttpCollection(new Transport({ endpoints, tokens, http, defer, timeoutMs }), '', text);
}

/**
 * Returns the function that ends the collection of a batch. `setImmediate` also combines the calls that result
 * from different I/O events. Browsers lack it, and a custom `fetch` is often used with fake timers.
 */
function chooseDefer({ fetch }: ConnectOptions): Defer {
  const timers = fetch === undefined ? nodeModule('node:timers') : undefined;
  return timers?.setImmediate ?? ((run) => void Promise.resolve().then(run));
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
