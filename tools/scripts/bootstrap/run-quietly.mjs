// Runs a command with a progress indicator, and captures its output for display on failure.
import { spawn } from 'node:child_process';

const outputCharactersMax = 20_000;

const logIntervalMs = 5_000;

/**
 * Resolves with `{ code, output }`, where `output` is the tail of the combined stdout and stderr.
 *
 * @param options - The options of `spawn`, and `progress`, a function that describes the work done so far.
 */
export function runQuietly(title, command, commandArguments, { progress, ...options } = {}) {
  const startedAt = Date.now();
  const seconds = () => Math.round((Date.now() - startedAt) / 1000);
  const live = process.stderr.isTTY === true;
  // A terminal shows one line that is rewritten.
  const show = (text) => process.stderr.write(live ? `\r\x1b[K${text}` : `${text}\n`);
  show(`${title} …`);
  const timer = setInterval(
    () => show(`${title} … ${progress === undefined ? '' : `${progress()}, `}${seconds()} s`),
    live ? 1000 : logIntervalMs,
  );
  let output = '';
  const keep = (chunk) => {
    output = (output + chunk).slice(-outputCharactersMax);
  };
  return new Promise((resolve) => {
    const child = spawn(command, commandArguments, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    child.stdout.setEncoding('utf8').on('data', keep);
    child.stderr.setEncoding('utf8').on('data', keep);
    const finish = (code) => {
      clearInterval(timer);
      const verdict = code === 0 ? 'done' : 'failed';
      show(`${title}: ${verdict} in ${seconds()} s${live ? '\n' : ''}`);
      resolve({ code, output });
    };
    child.on('error', (error) => {
      keep(`${error.message}\n`);
      finish(127);
    });
    child.on('close', (code) => finish(code ?? 1));
  });
}
