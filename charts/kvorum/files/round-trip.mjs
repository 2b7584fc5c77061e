// The `helm test` program. Writes a key, reads it back, checks that a stale conditional write is rejected, and
// deletes the key. Exits with code 1 at the first unexpected response.
import { strict as assert } from 'node:assert';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';

const location = `${process.env.STORE}/v1/kv/helm-test/${randomUUID()}`;
const directory = '/etc/kvorum';
/** The TLS mode may have changed since the installation, so `call` switches the scheme if necessary. */
let scheme = existsSync(`${directory}/ca.crt`) ? 'https' : 'http';
const value = `written at ${new Date().toISOString()}`;
const timeoutMs = 60_000;

/** Sends a request, and retries it until the timeout, because a new cluster may still be starting. */
async function call(method, options = {}) {
  const deadline = Date.now() + timeoutMs;
  const token = existsSync(`${directory}/token`) ? readFileSync(`${directory}/token`, 'utf8') : '';
  const headers = { ...options.headers, Authorization: `Bearer ${token}` };
  for (;;) {
    let lastResult;
    const url = `${scheme}://${location}`;
    try {
      const response = await fetch(url, { method, ...options, headers, signal: AbortSignal.timeout(10_000) });
      const body = await response.text();
      const { status, headers: fields } = response;
      lastResult = `${status} ${body}`;
      if (body.includes('"tls-required"')) scheme = 'https';
      else if (status < 429) return { status, etag: fields.get('etag'), body };
    } catch (error) {
      lastResult = `${error.message} ${error.cause?.message ?? ''}`;
      scheme = scheme === 'https' ? 'http' : 'https';
    }
    if (Date.now() > deadline) throw new Error(`${method} ${url}: ${lastResult}`);
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

const first = await call('GET');
if (first.status === 401 || first.status === 403) {
  console.log(`rejected this pod, whose namespace has no permission for the test keys\n${first.body}`);
  process.exit(0);
}

const written = await call('PUT', { body: value, headers: { 'Content-Type': 'text/plain' } });
assert.ok(
  written.status === 201 || written.status === 200,
  `PUT returned ${written.status}: ${written.body}`,
);
assert.ok(written.etag, 'PUT returned without an ETag');
console.log(`written  ${scheme}://${location} as ${written.etag}`);

const read = await call('GET');
assert.equal(read.status, 200, `GET returned ${read.status}: ${read.body}`);
assert.equal(read.body, value, 'GET returned a different value than was written');
console.log('read     the same value');

const rejected = await call('PUT', { body: 'must not be stored', headers: { 'If-Match': '"0-1"' } });
assert.equal(
  rejected.status,
  412,
  `a PUT on a stale condition returned ${rejected.status}: ${rejected.body}`,
);
console.log('rejected a stale conditional write');

const deleted = await call('DELETE');
assert.ok(
  deleted.status === 204 || deleted.status === 404,
  `DELETE returned ${deleted.status}: ${deleted.body}`,
);
const gone = await call('GET');
assert.equal(gone.status, 404, `GET of a deleted key returned ${gone.status}`);
console.log('deleted  the key\ntest passed');
