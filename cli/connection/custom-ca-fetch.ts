/**
 * Creates a `fetch` that trusts only the given CA, for clusters whose CA is not in the system trust store.
 */
import { readFileSync } from 'node:fs';
import { request as requestPlain } from 'node:http';
import { Agent, request } from 'node:https';
import { createSecureContext } from 'node:tls';
import { createAgentFetch, type AgentFetch } from './http-agent-fetch.js';
import { UsageError } from '../exit-codes.js';

export function fetchWithCa(file: string): AgentFetch {
  const agent = new Agent({ keepAlive: true, ca: readCa(file) });
  return createAgentFetch((url, options) =>
    url.protocol === 'https:' ? request(url, { ...options, agent }) : requestPlain(url, options),
  );
}

function readCa(file: string): string {
  try {
    const ca = readFileSync(file, 'utf8');
    if (!ca.includes('BEGIN CERTIFICATE')) throw new Error('the file contains no PEM certificate');
    createSecureContext({ ca });
    return ca;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new UsageError(`cannot read the CA certificate from ${file}: ${reason}`);
  }
}
