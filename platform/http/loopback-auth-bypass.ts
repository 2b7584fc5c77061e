/**
 * Lets requests that arrive on a loopback address skip authentication and TLS. This is meant for `kubectl
 * port-forward`, which connects to the pod's loopback address after Kubernetes has authorized the user. The
 * check uses the local address of the connection, because a proxy can forge the remote address.
 *
 * The bypass never applies to requests forwarded by a proxy. It also never applies to cross-origin requests,
 * even from `--allowed-origins`, because a website must not gain the privileges of its visitor.
 *
 * Keep the bypass disabled on a shared host, where every user can connect through loopback.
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
