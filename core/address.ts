/** Formats network addresses. IPv6 addresses are enclosed in brackets, because they contain colons. */

/** Returns an address such as `127.0.0.1:7401`, `[::1]:7401` or `kv.example:80`. */
export function hostAndPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

export function httpUrl(host: string, port: number, isSecure = false): string {
  return `http${isSecure ? 's' : ''}://${hostAndPort(host, port)}`;
}

/**
 * The port on 127.0.0.1 at which worker and operator pods serve `kubectl port-forward`. It must not be declared in a
 * Service or as a container port, because a service mesh proxy would then forward to it.
 */
export const podLoopbackPort = 8_081;
