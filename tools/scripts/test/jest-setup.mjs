// Jest global setup: updates dist/, from which tests start worker threads and child processes. In watch mode
// it runs before every test run. It also lets suites request the shared cluster.
import { pathToFileURL } from 'node:url';
import { buildIfStale } from '../bootstrap/build.mjs';

export default async function setup({ rootDir }) {
  await buildIfStale(rootDir);
  const { serveSharedCluster } = await import(
    pathToFileURL(`${rootDir}/dist/test/system/harness/shared-cluster.js`).href
  );
  globalThis.stopSharedCluster = await serveSharedCluster();
}
