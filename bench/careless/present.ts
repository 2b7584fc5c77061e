/** Checks the results of the misbehaving-client test against the guarantees and formats the report. */
import { table } from '../report/table.js';
import { memoryLimitBytes } from './cluster-watch.js';
import { countsText } from './run.js';
import type { CarelessRun } from './run.js';

/** Maximum ratio of the well-behaved client's p99 under misbehaving load to its p99 under ordinary load. */
const slowerAtMost = 3;

/** A guarantee, the observed value, and whether the guarantee was met. */
export interface Promised {
  what: string;
  promise: string;
  seen: string;
  holds: boolean;
}

export function judgeCareless({ careless, ordinary, harm }: CarelessRun, memoryBytes: number): Promised[] {
  const p99 = careless.seen.latencies.quantileMillis(0.99);
  const reference = ordinary.seen.latencies.quantileMillis(0.99);
  const ratio = p99 / reference;
  const most = Math.max(...harm.peakBytes.map(({ bytes }) => bytes));
  const cut = harm.streamsEnded.get('queue_full') ?? 0;
  const mebibytes = (bytes: number) => `${(bytes / 1024 ** 2).toFixed(0)} MiB`;
  return [
    {
      what: 'errors of the well-behaved client',
      promise: '429 alone',
      seen: countsText(careless.seen.failures),
      holds: [...careless.seen.failures.keys()].every((status) => status === '429'),
    },
    {
      what: 'its p99 ÷ that beside ordinary clients',
      promise: `≤ ${slowerAtMost}`,
      seen: `${ratio.toFixed(1)} (${p99.toFixed(1)} ms, ${reference.toFixed(1)} ms)`,
      holds: ratio <= slowerAtMost,
    },
    {
      what: 'partitions that failed over',
      promise: 'none',
      seen: String(harm.failedOver),
      holds: harm.failedOver === 0,
    },
    {
      what: 'streams between workers cut for what waited',
      promise: 'none',
      seen: String(cut),
      holds: cut === 0,
    },
    {
      what: 'memory of a worker, at most',
      promise: `≤ ${mebibytes(memoryBytes)}`,
      seen: mebibytes(most),
      holds: most <= memoryBytes && harm.restarted.length === 0,
    },
  ];
}

export function carelessText(run: CarelessRun): { text: string; holds: boolean } {
  const promised = judgeCareless(run, memoryLimitBytes());
  const rows = promised.map(({ what, promise, seen, holds }) => [
    what,
    promise,
    seen,
    holds ? 'holds' : 'BROKEN',
  ]);
  const { careless, ordinary } = run;
  const busy = [careless, ordinary].map((phase) => `${(phase.busy * 100).toFixed(0)} %`);
  const answers = Object.entries(careless.answers).map(
    ([who, counts]) => `${who}: ${countsText(new Map(Object.entries(counts)))}`,
  );
  const text = [
    table(['', 'promised', 'seen', ''], ['left', 'left', 'left', 'left'], rows),
    `Processors were busy for ${busy[0]} of the time, with ordinary clients for ${busy[1]}.`,
    `Streams that ended: ${countsText(run.harm.streamsEnded)}.`,
    `Answers to careless clients: ${answers.join('; ')}.`,
  ].join('\n\n');
  return { text, holds: promised.every(({ holds }) => holds) };
}
