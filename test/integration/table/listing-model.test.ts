/**
 * Compares listings with a sorted map, from the query parameters to the JSON text. The workers run on SQLite, and
 * random writes leave the keys spread over their tables and their unapplied entries.
 *
 * @level gate
 */
import { afterEach, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { setThresholds } from '../../../core/performance-thresholds.js';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { RangeResult } from '../../../core/protocol/model/range-query.js';
import { parseListCommand } from '../../../node/rest/routes/range-request.js';
import { formatListResponse } from '../../../node/rest/routes/range-response.js';
import { formatVersion } from '../../../node/service/key-versions.js';
import { encodeTransactionWrite } from '../../../node/service/store-operations.js';
import { toJsonValueFields } from '../../../platform/json-value-fields.js';
import { present } from '../../simulation/present.js';
import { Random } from '../../simulation/random.js';
import { ScenarioCluster } from '../../simulation/scenarios/scenario-cluster.js';
import type { WorkerRun } from '../../simulation/worker-node.js';
import { op } from '../../support/operations.js';
import { put } from '../../unit/replication/sample-entries.js';
import { bytesOf } from '../local-store/entries.js';

const hourMs = 3_600_000;
const pieces = ['a', 'a', 'b', '/', '/', '0', ',', '"', '\\', '\n', 'é', '\ufeff', '\u{10ffff}', '{t}'];
const values = [...['', 'text', '"é"\0\n,', 'large'.repeat(2_000)].map(bytesOf), Uint8Array.of(0xff, 0)];
const compare = (a: string, b: string) => Buffer.compare(bytesOf(a), bytesOf(b));

type Options = Partial<Record<string, string>>;

class ModelCheck {
  private readonly model = new Map<
    string,
    { value: Uint8Array; contentType: string; version: string; ttlMs?: number }
  >();
  readonly scenario = new ScenarioCluster((profile) => {
    profile.storage = 'shipping';
    profile.limits = { ...defaultLimits, applyDelayMs: 1_500 };
  });

  constructor(private readonly random: Random) {}

  private call<T>(submit: (gateway: WorkerRun['gateway'], done: (result: T) => void) => void): T {
    const run = present(this.random.pick(this.scenario.cluster.nodes).run);
    const results: T[] = [];
    run.process.enter(() => submit(run.gateway, (result) => results.push(result)));
    while (results.length === 0) this.scenario.execute('run 1');
    return present(results[0]);
  }

  private randomKey(): string {
    return Array.from({ length: this.random.pick([1, 2, 3, 5]) }, () => this.random.pick(pieces)).join('');
  }

  write(): void {
    const { random, model } = this;
    const key = model.size > 0 && random.chance(0.7) ? random.pick([...model.keys()]) : this.randomKey();
    const row = model.get(key);
    if (row?.ttlMs !== undefined && random.chance(0.5)) {
      row.ttlMs += hourMs;
      const renewal = { conditions: [], operations: [op('renew', key, { ttlMs: row.ttlMs })], reads: [] };
      this.call((gateway, done) => gateway.write(encodeTransactionWrite(renewal, '', defaultLimits), done));
    } else if (row !== undefined && random.chance(0.35)) {
      model.delete(key);
      this.call((gateway, done) => gateway.write({ ...put(key), type: 'delete', value: bytesOf('') }, done));
    } else {
      const contentType = random.pick(['', 'text/plain; a="1,\\2"']);
      const fields = {
        value: random.pick(values),
        contentType,
        ttlMs: random.chance(0.5) ? hourMs : undefined,
      };
      const outcome = this.call<WriteOutcome>((gateway, done) =>
        gateway.write({ ...put(key), ...fields }, done),
      );
      if (outcome.type !== 'applied') throw new Error(JSON.stringify(outcome));
      model.set(key, { ...fields, version: formatVersion(outcome.version) });
    }
  }

  /** Returns the response text, with remaining TTLs rounded to hours. */
  private list(options: Options, bytesMax = 1): string {
    const command = parseListCommand(
      new Map(
        Object.entries(options).flatMap(([name, text]) =>
          text === undefined ? [] : [[name, text] as const],
        ),
      ),
    );
    const result = this.call<RangeResult>((gateway, done) =>
      gateway.list({ ...command.query, bytesMax }, done),
    );
    const text = Buffer.from(formatListResponse(command, result).body).toString();
    return text.replace(/(?<="expiresIn":)[\d.]+/g, (seconds) => String(Math.round(Number(seconds) / 3_600)));
  }

  private expectedRows({ prefix = '', start = '', end, delimiter, ...options }: Options) {
    const rows = [...this.model]
      .filter(
        ([key]) =>
          key.startsWith(prefix) && compare(key, start) >= 0 && (end === undefined || compare(key, end) < 0),
      )
      .sort(([a], [b]) => (options.reverse === 'true' ? compare(b, a) : compare(a, b)))
      .map(([key, { value, contentType, version, ttlMs }]) => {
        if (delimiter !== undefined && key.includes(delimiter, prefix.length)) {
          const name = key.slice(0, key.indexOf(delimiter, prefix.length) + delimiter.length);
          return { name, bytes: 0, json: { prefix: name } };
        }
        const hasValue = options.values === 'true';
        const json = {
          key,
          ...(hasValue && toJsonValueFields(value)),
          ...(contentType !== '' && { contentType }),
          version,
          ...(options.includeTtl === 'true' && ttlMs !== undefined && { expiresIn: ttlMs / hourMs }),
        };
        return { name: key, bytes: hasValue ? value.length : 0, json };
      });
    return rows.filter(({ name }, at) => name !== rows[at - 1]?.name);
  }

  check(consistency: string): void {
    const { random } = this;
    const [start, end] = [this.randomKey(), `${this.randomKey()}z`].sort(compare);
    const range = random.pick<Options>([{}, {}, { prefix: random.pick(pieces) }, { start, end }, { start }]);
    expect(this.list({ ...range, consistency, count: 'true' })).toBe(
      `{"count":${this.expectedRows(range).length}}\n`,
    );
    const flag = () => String(random.chance(0.5));
    const extra = random.pick<Options>([
      {},
      { includeTtl: String(consistency !== 'eventual') },
      { delimiter: random.pick(['/', 'a/', 'é']) },
    ]);
    const [limit, bytesMax] = [random.pick([1, 3, 10, 1_000]), random.pick([20, 25_000, 1e6])];
    const options: Options = {
      ...range,
      ...extra,
      consistency,
      limit: String(limit),
      reverse: flag(),
      values: flag(),
    };
    const remaining = this.expectedRows(options);
    do {
      let [length, bytes] = [0, 0];
      for (const row of remaining.slice(0, limit)) {
        bytes += row.bytes;
        if (length > 0 && bytes >= bytesMax) break;
        length += 1;
      }
      const text = this.list(options, bytesMax);
      const found = JSON.parse(text) as { keys: unknown[]; nextAfter?: string };
      expect(found.keys.length).toBeGreaterThanOrEqual(length);
      const page = remaining.splice(0, Math.min(limit, found.keys.length));
      const pageBytes = page.reduce((sum, row) => sum + row.bytes, 0);
      expect(page.length === 1 || pageBytes <= bytesMax).toBe(true);
      // A full page cannot always tell that the remaining keys are deleted, or belong to its last prefix.
      const isFull = page.length === limit || pageBytes >= bytesMax;
      options.after =
        remaining.length > 0 || (isFull && 'nextAfter' in found) ? page.at(-1)?.name : undefined;
      expect(text).toBe(
        `${JSON.stringify({ keys: page.map(({ json }) => json), nextAfter: options.after })}\n`,
      );
    } while (options.after !== undefined);
  }
}

afterEach(() => setThresholds());

it.each([1, 8, 32])('listings of %i partitions equal those of a sorted map', (partitions) => {
  const random = new Random(partitions, 'listings');
  const cluster = new ModelCheck(random);
  cluster.scenario.execute(`cluster workers=3 partitions=${partitions}`);
  for (let round = 0; round < 50; round += 1) {
    setThresholds({
      listingPartitionsPerStep: random.pick([1, 3, 128]),
      listingResponseBytes: random.pick([5, 1e6]),
    });
    for (let writes = random.pick([1, 3, 10]); writes > 0; writes -= 1) cluster.write();
    cluster.check('linearizable');
    if (round % 5 !== 0) continue;
    // Followers learn of the last commit with a delay.
    cluster.scenario.execute('run 600');
    cluster.check('eventual');
  }
  cluster.scenario.end();
});
