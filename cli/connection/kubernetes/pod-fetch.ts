/**
 * Implements `fetch` for URLs whose host is a pod name, such as `http://kv-worker-0:8081`. If a pod is gone,
 * the client fails over to the next one, as with any other endpoint.
 */
import { Agent, request, type ClientRequestArgs } from 'node:http';
import type { Duplex } from 'node:stream';
import { createAgentFetch, type AgentFetch } from '../http-agent-fetch.js';
import { PodConnectionError } from './port-forward.js';

export type ConnectToPod = (pod: string, port: number) => Promise<Duplex>;

export function createPodFetch(connect: ConnectToPod): AgentFetch {
  const agent = new PodAgent(connect);
  const fetch = createAgentFetch(({ hostname, port, pathname, search }, { headers, ...options }) => {
    const target = { agent, hostname, port, path: pathname + search };
    // The connection terminates at the pod's loopback address, where other Host values are rejected.
    return request({ ...target, ...options, headers: { ...headers, Host: 'localhost' } });
  });
  return (url, init) => fetch(url, init).catch(toDeniedResponse);
}

class PodAgent extends Agent {
  constructor(private readonly connect: ConnectToPod) {
    super({ keepAlive: true });
  }

  override createConnection(
    { host, port }: ClientRequestArgs,
    done: (error: Error | null, stream: Duplex) => void,
  ): undefined {
    const failed = (error: unknown) => done(error as Error, undefined as unknown as Duplex);
    this.connect(host ?? '', Number(port)).then((stream) => done(null, stream), failed);
  }
}

/**
 * Converts a 401 or 403 error from a Kubernetes port-forward into an HTTP error response. The Kvorum client
 * then reports the missing permission instead of retrying the connection. Rethrows any other error.
 */
function toDeniedResponse(error: unknown): Response {
  if (!(error instanceof PodConnectionError) || ![401, 403].includes(error.status)) throw error;
  const { message, status } = error;
  const detail = `${message}. The get and create permissions on pods/portforward are required.`;
  return Response.json({ code: 'port-forward-denied', detail, applied: 'nothing' }, { status });
}
