/** The network between applications and workers: an in-memory `fetch`, and the faults that it injects. */
import type { Fetch, FetchInit } from '../../../client/src/transport/fetch.js';
import { applicationToken } from '../access-changes.js';
import type { Random } from '../random.js';
import type { WorkerRun } from '../worker-node.js';
import type { World } from '../world.js';
import type { ClientHost } from './client-host.js';
import { Exchange, type ResponseFault } from './exchange.js';
import { formatRequest } from './http-messages.js';

const responseFaults: ResponseFault[] = ['reset', 'reset', 'reset', 'bad gateway', 'silence'];
const delayedRequestMsMax = 3_000;
const multiplexPath = '/v1/multiplex';

export class Transport {
  /** Whether requests and responses may be lost. */
  isFaulty = false;
  /** While this is set, a proxy in front of all workers responds to every request with 502. */
  private isProxyDown = false;
  private readonly open = new Set<Exchange>();

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {}

  get endpoints(): string[] {
    return this.world.nodes.map(({ id }) => `http://${id}`);
  }

  fetchOf(host: ClientHost): Fetch {
    return (url, init) => {
      if (init.signal.aborted) return Promise.reject(init.signal.reason as Error);
      const [, place = '', target = ''] = /^http:\/\/([^/]+)(.*)$/.exec(url) ?? [];
      return this.send(host, place, target, init).response;
    };
  }

  /** Starts or ends a proxy outage. Its start also fails the requests in flight. */
  setProxyDown(isDown: boolean): void {
    this.isProxyDown = isDown;
    if (!isDown) return;
    this.world.coverage.count('proxy outage');
    for (const exchange of this.open) exchange.cut();
  }

  /** Breaks the connections to a terminated process. Only a host that is still up can reset them. */
  processEnded(run: WorkerRun, resets: boolean): void {
    for (const exchange of this.open) if (exchange.run === run) exchange.inject(resets ? 'reset' : 'silence');
  }

  /** Resets the connections that were lost silently, as TCP keepalive eventually does. */
  resetSilentConnections(): void {
    for (const exchange of this.open) if (exchange.isSilent) exchange.cut();
  }

  private send(host: ClientHost, place: string, target: string, init: FetchInit): Exchange {
    const { world, random } = this;
    const { scheduler, coverage, retryWindow, profile } = world;
    const idempotencyKeys = idempotencyKeysOf(target, init);
    for (const key of idempotencyKeys) retryWindow.attempted(key);
    if (target === multiplexPath) coverage.count('automatic batch');
    const abort = () => exchange.abort(init.signal.reason as Error);
    const exchange: Exchange = new Exchange(world, host, place, (status) => {
      this.open.delete(exchange);
      init.signal.removeEventListener('abort', abort);
      for (const key of idempotencyKeys) retryWindow.attempted(key);
      scheduler.mix(status);
      coverage.count(status === 0 ? 'http: no response' : `http: ${status}`);
      if (scheduler.tracing) world.note(host.name, `${place} ${init.method} ${target}: ${exchange.summary}`);
    });
    this.open.add(exchange);
    init.signal.addEventListener('abort', abort);
    if (this.isProxyDown || host.isCutOff) {
      exchange.inject(host.isCutOff ? 'silence' : 'bad gateway');
      return exchange;
    }
    const headers = { ...init.headers };
    if (profile.changesAccess) headers.Authorization = `Bearer ${applicationToken}`;
    const request = formatRequest(place, target, { ...init, headers });
    scheduler.mix(request.length);
    let delayMs = world.network.delay(host.name, place);
    let fault: ResponseFault | null = null;
    if (this.isFaulty && random.chance(profile.applications.lossChance)) {
      const isDelayed = random.chance(0.25);
      coverage.count(isDelayed ? 'request overtaken by its retry' : 'response lost');
      fault = random.pick(responseFaults);
      if (isDelayed) exchange.inject(fault);
      if (isDelayed) delayMs += random.between(0, delayedRequestMsMax);
    }
    scheduler.schedule(delayMs, 'request', () => this.arrive(exchange, place, request, fault));
    if (this.isFaulty && random.chance(profile.applications.hostFaultChance))
      scheduler.schedule(0, 'application fault', () => host.injectFault());
    return exchange;
  }

  private arrive(exchange: Exchange, place: string, request: Buffer, fault: ResponseFault | null): void {
    const node = this.world.node(place);
    const twin = node?.olderTwin ?? null;
    const run = twin !== null && this.random.chance(0.5) ? twin : (node?.run ?? null);
    if (run === null) exchange.inject(node?.machineUp === true ? 'refused' : 'silence');
    else exchange.deliver(run, request, fault);
  }
}

function idempotencyKeysOf(target: string, { headers, body }: FetchInit): string[] {
  const requests =
    target === multiplexPath
      ? (JSON.parse(body as string) as { idempotencyKey?: string }[])
      : [{ idempotencyKey: headers['Idempotency-Key'] }];
  return requests.flatMap(({ idempotencyKey }) => idempotencyKey ?? []);
}
