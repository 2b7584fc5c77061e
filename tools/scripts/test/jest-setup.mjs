// Jest global setup: updates dist/, from which tests start worker threads and child processes. In watch mode
// it runs before every test run.
import { buildIfStale } from '../bootstrap/build.mjs';

export default function setup({ rootDir }) {
  return buildIfStale(rootDir);
}
