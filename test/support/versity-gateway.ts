/**
 * Runs github.com/versity/versitygw, a real S3 server that verifies signatures and stores objects on disk.
 */
import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { freePorts } from '../system/harness/free-ports.js';
import { until } from './until.js';

export interface VersityGateway {
  endpoint: string;
  stop(): Promise<void>;
}

/** Starts the server with its data in `directory`, and creates the bucket. */
export async function startVersityGateway(
  directory: string,
  bucket: string,
  { accessKey, secretKey }: { accessKey: string; secretKey: string },
): Promise<VersityGateway> {
  const [objects, notes] = [path.join(directory, 'objects'), path.join(directory, 'notes')];
  mkdirSync(path.join(objects, bucket), { recursive: true });
  mkdirSync(notes);
  const port = await freePorts(1);
  // Uses sidecar files for object metadata, because not every file system supports extended attributes.
  const args = ['--port', `127.0.0.1:${port}`, 'posix', '--sidecar', notes, objects];
  const child = spawn('versitygw', args, {
    env: { ...process.env, ROOT_ACCESS_KEY: accessKey, ROOT_SECRET_KEY: secretKey },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let printed = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (printed += String(text)));
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const endpoint = `http://127.0.0.1:${port}`;
  try {
    await until(
      () => `a response from versitygw: ${printed}`,
      () => fetch(endpoint),
    );
  } catch (error) {
    child.kill('SIGKILL');
    throw error;
  }
  return {
    endpoint,
    async stop() {
      child.kill('SIGKILL');
      await ended;
    },
  };
}
