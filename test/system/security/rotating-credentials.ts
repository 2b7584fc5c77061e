/** A TLS proxy in front of a worker, whose CA and expected token can be replaced while a client runs. */
import { renameSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { createCa, issueCertificate } from '../../../platform/tls/built-in-ca.js';
import { CertificateDirectory, localNames } from '../../support/certificates.js';
import { until } from '../../support/until.js';

/**
 * Runs `act` with the environment variables of a client, and with a function that replaces both credential
 * files. That function resolves once the client has sent the new token over a connection that the new CA
 * has verified.
 */
export async function withRotatingCredentials(
  worker: string,
  act: (environment: Record<string, string>, rotate: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const files = new CertificateDirectory();
  let lastHeader = '';
  const server = createServer(
    issueCertificate(files.authority, localNames, Date.now()),
    (incoming, response) => {
      const { authorization = '', ...headers } = incoming.headers;
      lastHeader = authorization;
      const forwarded = request(
        worker + (incoming.url ?? ''),
        { method: incoming.method, headers },
        (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
      response.on('close', () => response.writableFinished || forwarded.destroy());
      incoming.pipe(forwarded.on('error', () => response.destroy()));
    },
  );
  const seen = (token: string) => until(`a request with ${token}`, () => lastHeader === `Bearer ${token}`);
  const replace = (name: string, text: string) => renameSync(files.write('new', text), files.of(name));
  const rotate = async () => {
    await seen('first');
    const authority = createCa('Second', Date.now());
    replace('ca.crt', authority.cert);
    server.setSecureContext(issueCertificate(authority, localNames, Date.now()));
    server.closeAllConnections();
    replace('token', 'second\n');
    await seen('second');
  };
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const environment = {
    KVORUM_URL: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    KVORUM_TOKEN_FILE: files.write('token', 'first\n'),
    KVORUM_CA: files.caFile,
  };
  try {
    await act(environment, rotate);
  } finally {
    server.close().closeAllConnections();
    files.remove();
  }
}
