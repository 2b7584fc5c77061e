/**
 * Access to the built-in modules of Node.js. They are looked up at run time instead of imported, so that the
 * same files load in browsers and need no bundler configuration. The types cover only what the client uses.
 */

export interface NodeAgent {
  /** The idle connections, by a name that starts with `host:port:`. */
  readonly freeSockets: Record<string, NodeSocket[]>;
}

export interface NodeSocket {
  once(event: string, listener: () => void): void;
  destroy(): void;
}

export interface NodeResponse {
  statusCode: number;
  headers: Record<string, string | undefined>;
  on(event: 'data', listener: (chunk: Uint8Array) => void): void;
  on(event: 'end' | 'error', listener: (error: unknown) => void): void;
}

export interface NodeRequest {
  reusedSocket: boolean;
  on(event: 'socket', listener: (socket: NodeSocket) => void): void;
  on(event: 'response', listener: (response: NodeResponse) => void): void;
  on(event: 'error', listener: (error: Error & { code?: string }) => void): void;
  end(body: string | Uint8Array | undefined): void;
  destroy(): void;
}

export interface NodeHttp {
  Agent: new (options: object) => NodeAgent;
  request(options: object): NodeRequest;
}

export type LookupCallback = (
  error: Error | null,
  addresses: string | { address: string; family: number }[],
  family?: number,
) => void;

interface NodeModules {
  'node:dns': { lookup(host: string, options: object, callback: LookupCallback): void };
  'node:http': NodeHttp;
  'node:https': NodeHttp;
  'node:timers': { setImmediate: (run: () => void) => void };
  'node:fs': { existsSync(path: string): boolean; readFileSync(path: string, encoding: 'utf8'): string };
}

interface Process {
  env?: Record<string, string | undefined>;
  versions?: Record<string, string | undefined>;
  getBuiltinModule?(name: string): unknown;
}

function currentProcess(): Process | undefined {
  return (globalThis as { process?: Process }).process;
}

/** Returns a built-in module, or undefined if the runtime does not provide it. */
export function nodeModule<Name extends keyof NodeModules>(name: Name): NodeModules[Name] | undefined {
  return currentProcess()?.getBuiltinModule?.(name) as NodeModules[Name] | undefined;
}

/** Returns whether the runtime is Node.js itself. Runtimes that emulate it have a faster native `fetch`. */
export function isNode(): boolean {
  const versions = currentProcess()?.versions;
  const isEmulated = ['Bun', 'Deno', 'WebSocketPair'].some((name) => name in globalThis);
  return versions?.node !== undefined && !isEmulated && nodeModule('node:http') !== undefined;
}

/** Reads an environment variable. Returns undefined if it is empty, in browsers, or if Deno denies access. */
export function readEnvironment(name: string): string | undefined {
  try {
    const value = currentProcess()?.env?.[name];
    return value === '' ? undefined : value;
  } catch {
    return undefined;
  }
}
