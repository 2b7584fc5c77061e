// Test client for a pod in another namespace. Prints the cluster's responses as JSON.
//
//   node --input-type=module - URL TOKENFILE write  writes once without a token and once with it
//   … until DIGIT                                   retries a write until its status starts with DIGIT
//   … watch                                         opens a watch, creates /tmp/watching, and waits until a
//                                                   write is denied and the watch is closed
import { readFileSync, writeFileSync } from 'node:fs';

const [url, tokenFile, task, desired] = process.argv.slice(2);
const key = `${url}/v1/kv/visitor%2F1`;
const token = () => ({ Authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}` });

async function write(headers) {
  const response = await fetch(key, { method: 'PUT', body: 'x', headers });
  const text = await response.text();
  const { detail = '' } = response.ok ? {} : JSON.parse(text);
  return { status: response.status, detail };
}

async function until(isReached) {
  for (;;) {
    const response = await write(token());
    if (isReached(response.status)) return response;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

async function watch() {
  const watching = await fetch(`${url}/v1/watch?prefix=visitor/`, { headers: token() });
  const ended = watching.text();
  writeFileSync('/tmp/watching', '');
  const response = await until((status) => status === 403);
  await ended;
  return { watching: watching.status, ...response };
}

const tasks = {
  write: async () => [await write({}), await write(token())],
  until: () => until((status) => String(Math.floor(status / 100)) === desired),
  watch,
};
console.log(JSON.stringify(await tasks[task]()));
