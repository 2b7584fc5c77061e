/**
 * Detects that the operator that holds the Lease has exited, so that a standby can take over before the Lease
 * expires. It uses two signals: the state of the holder's pod, and a connection to the holder's port.
 */
import type { ProcessExitWatcher } from '../../ports.js';
import type { Pod } from '../api/api-objects.js';
import { isNotFound, type ApiResponse, type ApiContext } from '../api/api-transport.js';
import { hasPodTerminated } from '../objects/pod-failure-reason.js';
import { getObject } from '../object-requests.js';

export interface LeaseHolderMonitorOptions extends ApiContext {
  watchProcess: ProcessExitWatcher;
  /** The port on which operators listen. */
  port: number;
  /**
   * Timeout for reading the Lease holder's pod from the API server, in milliseconds. It is also the delay
   * before the pod is read again if it has no IP address yet.
   */
  retryMs: number;
}

export class LeaseHolderMonitor {
  /**
   * Name of the last Lease holder whose pod was read successfully. A 404 for a holder's pod proves that the
   * holder has exited only if that pod is known to have existed.
   */
  private seen = '';

  constructor(private readonly options: LeaseHolderMonitorOptions) {}

  /**
   * Returns whether the operator that holds the Lease has exited, according to its pod. That is the case if
   * all of the pod's containers have terminated, or if the pod existed earlier and has been deleted.
   */
  async hasExited(holder: string): Promise<boolean> {
    const response = await this.pod(holder);
    if (isNotFound(response, holder)) return this.seen === holder;
    return response.type === 'done' && hasPodTerminated(response.body as Pod);
  }

  /**
   * Calls `ended` when a TCP connection to the Lease holder shows that its process has exited, which is long
   * before the kubelet reports it. Returns a function that stops watching.
   */
  watch(holder: string, ended: () => void): () => void {
    const { timers, retryMs, watchProcess, port } = this.options;
    let isCancelled = false;
    let end: () => void = () => undefined;
    const begin = async (): Promise<void> => {
      const response = await this.pod(holder);
      if (isCancelled) return;
      const host = response.type === 'done' ? ((response.body as Pod).status?.podIP ?? '') : '';
      if (host === '') end = timers.after(retryMs, () => void begin());
      else end = watchProcess({ host, port }, ended);
    };
    void begin();
    return () => {
      isCancelled = true;
      end();
    };
  }

  private async pod(name: string): Promise<ApiResponse> {
    const response = await getObject(this.options, 'pods', name, this.options.retryMs);
    if (response.type === 'done') this.seen = name;
    return response;
  }
}
