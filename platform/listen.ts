/** Binds a server to an address, and converts failures into actionable error messages. */
import { hostAndPort } from '../core/address.js';
import { StartupError } from './startup-error.js';
import type { AddressInfo, Server } from 'node:net';

/**
 * Length of the queue of connections that have not been accepted yet. When it overflows during a burst of
 * connections, every other client that connects waits a second for a retransmission.
 */
const acceptBacklog = 4_096;
/** Error codes for binding `::` on a host without IPv6. */
const noIpv6Codes = new Set(['EAFNOSUPPORT', 'EADDRNOTAVAIL']);
/** Error codes for binding a host name or IP address that does not belong to this machine. */
const foreignHostCodes = new Set([...noIpv6Codes, 'EAI_AGAIN', 'EINVAL', 'ENOTFOUND']);

/**
 * Why a server could not listen on an address. `host`: the IP address does not belong to this machine.
 * `taken`: the port is in use. `forbidden`: the process lacks permission. `other`: any other error.
 */
type AddressFault = 'host' | 'taken' | 'forbidden' | 'other';

export class ListenAddressError extends StartupError {
  constructor(
    /** The description of the problem, without the suggested fix. */
    readonly finding: string,
    remedy: string,
    readonly fault: AddressFault,
    cause: unknown,
  ) {
    super(`${finding}: ${remedy}`, { cause, isTransient: fault === 'taken' });
  }
}

/**
 * Starts listening and resolves with the bound port. `::` listens on all IPv6 and IPv4 addresses, and falls
 * back to `0.0.0.0` without IPv6.
 *
 * @throws ListenAddressError if the address cannot be bound.
 */
export function listenOnAddress(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const failed = (error: NodeJS.ErrnoException) => {
      if (host === '::' && noIpv6Codes.has(error.code ?? ''))
        resolve(listenOnAddress(server, '0.0.0.0', port));
      else reject(addressError(error, host, port));
    };
    server.once('error', failed);
    server.listen({ host, port, backlog: acceptBacklog }, () => {
      server.off('error', failed);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

function addressError(error: NodeJS.ErrnoException, host: string, port: number): ListenAddressError {
  const where = hostAndPort(host, port);
  const create = (fault: AddressFault, finding: string, remedy: string) =>
    new ListenAddressError(finding, remedy, fault, error);
  if (error.code === 'EADDRINUSE') {
    const remedy = 'stop that process, or choose another port';
    return create('taken', `${where} is in use by another process`, remedy);
  }
  if (error.code === 'EACCES')
    return create('forbidden', `permission denied to listen on ${where}`, 'choose a port above 1023');
  if (!foreignHostCodes.has(error.code ?? ''))
    return create('other', `${where} cannot be used (${error.message})`, 'choose another address');
  const remedy = 'omit the flag, or specify a local address (0.0.0.0 for all)';
  return create('host', `--host ${host} is not an address of this host`, remedy);
}
