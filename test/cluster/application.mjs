// A long-running application for the Kubernetes tests. It runs in a pod, takes its credentials from the
// environment, and writes its counters as JSON to the file that its first argument names.
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { connect as connectTls } from 'node:tls';
import { setTimeout as pause } from 'node:timers/promises';

const [statusFile, clientModule] = process.argv.slice(2);
const { connect } = await import(clientModule);
const kv = connect();
const status = { succeeded: 0, failed: 0, lastError: '', issuer: '', caCount: 0 };

/** Opens a new connection, because the client's pooled connections would hide an untrusted certificate. */
function handshake() {
  const { hostname: host } = new URL(process.env.KVORUM_URL);
  const ca = readFileSync(process.env.KVORUM_CA, 'utf8');
  status.caCount = ca.split('BEGIN CERTIFICATE').length - 1;
  return new Promise((resolve, reject) => {
    const socket = connectTls({ host, port: 443, servername: host, ca }, () => {
      status.issuer = socket.getPeerCertificate().issuer.CN;
      socket.end(resolve);
    });
    socket.on('error', reject).setTimeout(10_000, () => socket.destroy(new Error('handshake timed out')));
  });
}

for (;;) {
  try {
    await kv.put('carts/heartbeat', String(status.succeeded));
    await handshake();
    status.succeeded += 1;
  } catch (error) {
    status.failed += 1;
    status.lastError = String(error);
  }
  writeFileSync(`${statusFile}.new`, JSON.stringify(status));
  renameSync(`${statusFile}.new`, statusFile);
  await pause(500);
}
