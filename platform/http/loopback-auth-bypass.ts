/**
 * Lets requests that arrive on the loopback port skip authentication and TLS. This is meant for `kubectl
 * port-forward`, which Kubernetes authorizes. The address alone proves nothing, because a service mesh proxy may
 * deliver the traffic of the client port to 127.0.0.1 without adding a header.
 *
 * The bypass never applies to requests with a proxy's headers. It also never applies to cross-origin requests,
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
    /** Whether requests on the loopback port may skip authentication. It can be changed at runtime. */
    public isEnabled: boolean,
  ) {}

  allows(isLoopbackPort: boolean, requestOrigin: LoopbackRequest): boolean {
    return this.isEnabled && isLoopbackPort && !requestOrigin.isForwarded && !isCrossOrigin(requestOrigin);
  }
}
