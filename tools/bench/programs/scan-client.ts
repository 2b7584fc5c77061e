/**
 * Scans all keys repeatedly for a fixed duration. Runs in a separate process so that receiving the data does
 * not delay the measured writes.
 *
 *   node scan-client.js list|count|export SECONDS URL…
 *
 * On exit, prints one JSON line with the number of requests, bytes received and failures.
 */
import { get } from 'node:http';

const [, , kind = 'list', seconds = '5', ...urls] = process.argv;
const endAt = performance.now() + Number(seconds) * 1_000;
const totals = { requests: 0, bytes: 0, failed: 0 };
const tailLength = 2_000;

/** Sends a GET request and resolves with the tail of the body. Aborts the download when the run ends. */
function download(target: string): Promise<string> {
  const url = new URL(target, urls[totals.requests % urls.length]);
  return new Promise((resolve, reject) => {
    const request = get(url, (response) => {
      let tail = '';
      if (response.statusCode !== 200) totals.failed += 1;
      response.on('data', (bytes: Buffer) => {
        totals.bytes += bytes.length;
        tail = (tail + bytes.toString('latin1')).slice(-tailLength);
        if (performance.now() > endAt) request.destroy();
      });
      response.on('close', () => resolve(tail));
      response.on('error', () => resolve(tail));
    });
    request.on('error', reject);
  });
}

const targets = {
  list: (after: string) => `/v1/keys?values=true&limit=1000${after === '' ? '' : `&after=${after}`}`,
  count: () => '/v1/keys?count=true',
  export: () => '/v1/export',
};

let after = '';
while (performance.now() < endAt) {
  const tail = await download(targets[kind as keyof typeof targets](after));
  after = /"nextAfter":"([^"]*)"\}\s*$/.exec(tail)?.[1] ?? '';
  totals.requests += 1;
}
console.log(JSON.stringify(totals));
process.exit(0);
