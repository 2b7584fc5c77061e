/**
 * Runs github.com/versity/versitygw, a real S3 server that verifies signatures and stores objects on disk.
 */
import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from '../system/process/free-ports.js';

export interface VersityGateway {
  endpoint: string;
  stop(): Promise<void>;
}

const withinMs = 30_000;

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
  const deadline = performance.now() + withinMs;
  while (!(await responses(endpoint))) {
    if (child.exitCode !== null || performance.now() > deadline) {
      child.kill('SIGKILL');
      throw new Error(`versitygw does not answer: ${printed}`);
    }
    await pause(50);
  }
  return {
    endpoint,
    async stop() {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

/** Returns whether the server responds to an unauthenticated request, with any status. */
function responses(endpoint: string): Promise<boolean> {
  return fetch(endpoint).then(
    () => true,
    () => false,
  );
}
