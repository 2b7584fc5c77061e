/**
 * Starts a cluster and runs the client cases against it in every installed runtime:
 *
 *   node dist/test/system/client/runtimes.js                       node, deno, bun and chromium, if they are found
 *   node dist/test/system/client/runtimes.js node ./node_modules/.bin/deno
 *
 * The last line of output is "N passed, N failed, N skipped".
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { build } from 'esbuild';
import { launchChromium } from '../browser/chromium.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';

type Result = { passed: number; failures: string[] } | { missing: string };

const runArguments: Record<string, string[]> = { deno: ['run', '--allow-net'], bun: ['run'], node: [] };
const runMsMax = 300_000;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Bundles the client and its cases into one module, so that runtimes need not resolve packages. */
async function bundleInto(directory: string): Promise<string> {
  const outfile = path.join(directory, 'cases.mjs');
  const entryPoints = [path.join(import.meta.dirname, 'all-cases.js')];
  await build({ entryPoints, outfile, bundle: true, format: 'esm', platform: 'neutral' });
  return outfile;
}

function runProgram(program: string, bundle: string, url: string): Result {
  const main = path.join(path.dirname(bundle), 'main.mjs');
  const lines = [
    `import { runAllCases } from './cases.mjs';`,
    `console.log(JSON.stringify(await runAllCases('${url}')));`,
  ];
  writeFileSync(main, lines.join('\n'));
  const before = runArguments[path.basename(program)] ?? [];
  const { error, stdout, stderr } = spawnSync(program, [...before, main], {
    encoding: 'utf8',
    timeout: runMsMax,
  });
  if ((error as { code?: string } | undefined)?.code === 'ENOENT') return { missing: `no ${program}` };
  try {
    return JSON.parse(stdout) as Result;
  } catch {
    return { passed: 0, failures: [`no result: ${stderr || String(error)}`] };
  }
}

async function runChromium(bundle: string, url: string): Promise<Result> {
  const browser = await launchChromium().catch((error: unknown) => String(error));
  if (typeof browser === 'string') return { missing: browser };
  const server = pageServer(bundle, new URL(url));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const page = await browser.newPage();
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await page.goto(`${origin}/page`);
    const call = `import('/cases.mjs').then(({ runAllCases }) => runAllCases('${origin}'))`;
    return await page.evaluate<Result>(call);
  } finally {
    await browser.close();
    server.close();
  }
}

/** Serves the test page and proxies all other requests to the cluster, so that both share one origin. */
function pageServer(bundle: string, store: URL) {
  return createServer((incoming, outgoing) => {
    if (incoming.url === '/page') {
      outgoing.setHeader('Content-Type', 'text/html').end('<!doctype html><title>cases</title>');
    } else if (incoming.url === '/cases.mjs') {
      outgoing.setHeader('Content-Type', 'text/javascript').end(readFileSync(bundle));
    } else {
      const { method, url, headers } = incoming;
      const { hostname, port } = store;
      const passed = request({ hostname, port, method, path: url, headers }, (reply) => {
        outgoing.writeHead(reply.statusCode ?? 502, reply.headers);
        reply.pipe(outgoing);
      });
      passed.on('error', () => outgoing.destroy());
      incoming.pipe(passed);
    }
  });
}

const programs = process.argv.length > 2 ? process.argv.slice(2) : ['node', 'deno', 'bun', 'chromium'];
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-runtimes-'));
const cluster = await ProcessCluster.start([...longTimeouts, '--workers', '3']);
const sum = { passed: 0, failed: 0, skipped: 0 };
try {
  const bundle = await bundleInto(directory);
  for (const program of programs) {
    const url = cluster.workerUrl(0);
    const result = program === 'chromium' ? await runChromium(bundle, url) : runProgram(program, bundle, url);
    if ('missing' in result) {
      print(`Skipping the client tests on ${program}: ${result.missing}`);
      sum.skipped += 1;
      continue;
    }
    sum.passed += result.passed;
    sum.failed += result.failures.length;
    print([`${program}: ${result.passed} passed`, ...result.failures].join('\n  FAILED '));
  }
} finally {
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
}
print(`${sum.passed} passed, ${sum.failed} failed, ${sum.skipped} skipped`);
process.exitCode = sum.failed === 0 && sum.passed > 0 ? 0 : 1;
