/** Entry point of the pod that runs the applications. The scenario bundles it, and calls it as a `ClientPod`. */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { Round, type RoundPlan } from './round.js';

let round: Round | undefined;

async function handle(target: string | undefined, body: unknown): Promise<unknown> {
  if (target === '/counts') return {};
  if (target === '/start') return (round = new Round(body as RoundPlan)).start();
  if (round === undefined) throw new Error('no round has started');
  return target === '/finish' ? round.finish() : round.setHealthy(body as boolean);
}

createServer((request, response) => {
  json(request)
    .then((body) => handle(request.url, body))
    .then(
      (result) => response.end(JSON.stringify(result ?? {})),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
}).listen(9_090, '127.0.0.1');
