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

/** Starts the server with its data in `folder`, and creates the bucket. */
export async function startVersityGateway(
  folder: string,
  bucket: string,
  { accessKey, secretKey }: { accessKey: string; secretKey: string },
): Promise<VersityGateway> {
  const [objects, notes] = [path.join(folder, 'objects'), path.join(folder, 'notes')];
  mkdirSync(path.join(objects, bucket), { recursive: true });
  mkdirSync(notes);
  const port = await freePorts(1);
  // Uses sidecar files for object metadata, because not every file system supports extended attributes.
  const words = ['--port', `127.0.0.1:${port}`, 'posix', '--sidecar', notes, objects];
  const child = spawn('versitygw', words, {
    env: { ...process.env, ROOT_ACCESS_KEY: accessKey, ROOT_SECRET_KEY: secretKey },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let said = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (said += String(text)));
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const endpoint = `http://127.0.0.1:${port}`;
  const giveUpAt = performance.now() + withinMs;
  while (!(await answers(endpoint))) {
    if (child.exitCode !== null || performance.now() > giveUpAt) {
      child.kill('SIGKILL');
      throw new Error(`versitygw does not answer: ${said}`);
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
function answers(endpoint: string): Promise<boolean> {
  return fetch(endpoint).then(
    () => true,
    () => false,
  );
}
