/**
 * Repeats every behavior on every route concurrently, and then sends the response counts to its parent.
 *
 *   node route-abuser.js SECONDS LISTENERS_AS_JSON
 */
import type { ResponseCounts } from '../abuse/background-load.js';
import { behaviors, isDefect } from '../abuse/behaviors.js';
import { routeCases, type RouteCase } from '../abuse/route-cases.js';
import { randomIndex } from '../harness/indexing.js';
import { sleep } from '../harness/timing.js';

const [, , seconds = '0', listenersJson = ''] = process.argv;
const listeners = JSON.parse(listenersJson) as Record<RouteCase['listener'], string[]>;
const counts: ResponseCounts = {};
/** Long enough that some stalls outlast the timeouts of the servers. */
const stallSecondsMax = 40;
const pauseSecondsMax = 4;

async function repeat(name: keyof typeof behaviors, route: RouteCase): Promise<void> {
  const urls = listeners[route.listener];
  const byStatus = (counts[name] ??= {});
  for (;;) {
    await sleep(Math.random() * pauseSecondsMax);
    const client = {
      url: new URL(urls[randomIndex(urls.length)] ?? ''),
      localAddress: `127.0.0.${3 + randomIndex(3)}`,
      stall: () => sleep(Math.random() * stallSecondsMax),
    };
    for (const outcome of await behaviors[name](client, route)) {
      if (isDefect(outcome)) console.error(`${route.title}, ${outcome.request.name}: ${outcome.text}`);
      const status = isDefect(outcome) ? 'defect' : outcome.status || 'closed';
      byStatus[status] = (byStatus[status] ?? 0) + 1;
    }
  }
}

process.on('disconnect', () => process.exit(0));
for (const route of routeCases())
  for (const name of Object.keys(behaviors)) void repeat(name as keyof typeof behaviors, route);
await sleep(Number(seconds));
process.send?.(counts, () => setTimeout(() => process.exit(0), 500));
