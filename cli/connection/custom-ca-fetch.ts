/** Creates a `fetch` for the requests that bypass the client library, such as those for the cluster status. */
import { request as requestPlain } from 'node:http';
import { Agent, request } from 'node:https';
import { createFileReader } from '../../client/src/runtime/credential-file.js';
import { createAgentFetch, type AgentFetch } from './http-agent-fetch.js';

/**
 * Returns a `fetch` that trusts only the CA certificates in a file, which it reads for every request.
 *
 * @param file - The file. If it is undefined, the client's default file applies if it exists, and otherwise
 *   the system trust store.
 * @throws InvalidRequestError if the file cannot be read.
 */
export function fetchWithCa(file: string | undefined): AgentFetch {
  const readCa = createFileReader('CA', file);
  readCa();
  const agent = new Agent({ keepAlive: true });
  return createAgentFetch((url, options) => {
    if (url.protocol !== 'https:') return requestPlain(url, options);
    const ca = readCa();
    return request(url, { ...options, agent, ...(ca === '' ? {} : { ca }) });
  });
}
