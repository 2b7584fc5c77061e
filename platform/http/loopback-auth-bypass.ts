/**
 * The loopback authentication bypass. `kubectl port-forward` connects to the pod's loopback address, and
 * Kubernetes has already authorized the user, so neither a token nor TLS is required there. The check uses
 * the connection's local address, never its remote address, which a proxy can set arbitrarily.
 *
 * Forwarded requests are excluded. So are cross-origin requests, even from `--allowed-origins`: an allowed
 * website must not act with the privileges of the user who visits it.
 *
 * The bypass must stay disabled on a shared host, where every user can connect through loopback.
 */
import { isCrossOrigin } from './origin-guard.js';

export interface LoopbackRequest {
  isForwarded: boolean;
  host: string | null;
  origin: string | null;
}

export class LoopbackAuthBypass {
  constructor(
    /** Whether requests on loopback connections may skip authentication. It can be changed at runtime. */
    public isEnabled: boolean,
  ) {}

  allows(isLoopback: boolean, requestOrigin: LoopbackRequest): boolean {
    return this.isEnabled && isLoopback && !requestOrigin.isForwarded && !isCrossOrigin(requestOrigin);
  }
}
