/** Emulates the kubelet's probes and a Kubernetes Service. Endpoint changes take effect without delay. */
import { Agent, request, type IncomingMessage, type RequestOptions } from 'node:http';
import type { LookupFunction } from 'node:net';
import { text } from 'node:stream/consumers';
import { workerProbes, type WorkerProbe } from '../../../platform/worker-probes.js';
import { times } from '../harness/indexing.js';
import { sleep } from '../harness/timing.js';
import { target } from './analysis.js';
import { kubeletIp, type Host } from './test-bed.js';

/** Sends a request without retries. Returns the body, or null if a GET returns 404. Rejects on any failure. */
export type Send = (method: string, path: string, body?: string) => Promise<string | null>;

const serviceClients = 16;

/** Starts probing the servers, and returns HTTP clients that reach them through the Service. */
export function startService(servers: readonly Host[]): Send[] {
  for (const host of servers) {
    void runProbe(host, workerProbes.readiness, (passes) => (host.isReady = passes));
    void runProbe(host, workerProbes.liveness, (passes) => {
      if (!passes) host.signal('SIGKILL');
    });
  }
  let connections = 0;
  // Like kube-proxy, this selects a server for each connection, not for each request.
  const lookup: LookupFunction = (_name, _options, done) => {
    const endpoints = servers.filter(isInService);
    const ip = endpoints[connections++ % endpoints.length]?.ip;
    setImmediate(() =>
      done(ip === undefined ? new Error('the Service has no endpoints') : null, ip ?? '', 4),
    );
  };
  return times(serviceClients, (): Send => {
    const agent = new Agent({ keepAlive: true, scheduling: 'fifo' });
    const options = { agent, lookup, family: 4, host: 'service', port: servers[0]?.url.port };
    return (method, path, body) => send({ ...options, method, path }, target.deadlineMs, body);
  });
}

export function isInService({ isReady, isMarked }: Host): boolean {
  return isReady && !isMarked;
}

/** Sends one health check on a new connection, and returns whether it succeeds. */
export async function checkHealth(
  { ip, url }: Host,
  { path, timeoutSeconds }: WorkerProbe,
): Promise<boolean> {
  const options = { agent: false, localAddress: kubeletIp, host: ip, port: url.port, path };
  return (await send(options, timeoutSeconds * 1_000).catch(() => null)) !== null;
}

async function runProbe(host: Host, probe: WorkerProbe, report: (passes: boolean) => void): Promise<never> {
  for (let failures = 0; ;) {
    const period = sleep(probe.periodSeconds);
    failures = (await checkHealth(host, probe)) ? 0 : failures + 1;
    if (failures % probe.failureThreshold === 0) report(failures === 0);
    await period;
  }
}

async function send(options: RequestOptions, timeoutMs: number, body?: string): Promise<string | null> {
  const sent = request(options);
  const timer = setTimeout(() => sent.destroy(new Error('timeout')), timeoutMs);
  sent.once('close', () => clearTimeout(timer));
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    sent.on('response', resolve).on('error', reject).end(body);
  });
  const [status, content] = [response.statusCode ?? 500, await text(response)];
  if (status === 404 && sent.method === 'GET') return null;
  if (status >= 300) throw new Error(`status ${status}: ${content}`);
  return content;
}
