/**
 * A load generator that appends to shared values with conditional writes, increments shared counters, and
 * prints the reported outcome of each write. Its arguments are the endpoints, the number of successful writes
 * to make, and its name.
 */
import { connect, increment, json, KvorumError, type Collection } from '@kvorum/client';

/** The outcomes that the client reported. Each append is identified by the unique marker that it wrote. */
export interface WriterReport {
  applied: string[];
  notApplied: string[];
  unknown: string[];
  /** The key and new value of each successful increment. */
  counted: string[];
  /** The number of increments with an unknown outcome. */
  perhapsCounted: number;
  errors: Record<string, number>;
}

export const sharedPrefix = 'shared/';
export const sharedKeys = 100;
export const counterPrefix = 'counters/';
const writesAtOnce = 25;

class Writer {
  readonly report: WriterReport = {
    ...{ applied: [], notApplied: [], unknown: [] },
    ...{ counted: [], perhapsCounted: 0, errors: {} },
  };
  private writeCount = 0;

  constructor(
    private readonly logs: Collection<string[]>,
    private readonly counters: Collection<string>,
    private readonly count: number,
    private readonly name: string,
  ) {}

  async run(): Promise<void> {
    while (this.report.applied.length + this.report.counted.length < this.count) {
      const writeId = `${this.name}-${(this.writeCount += 1)}`;
      if (this.writeCount % 3 === 0) await this.add();
      else await this.append(writeId);
    }
  }

  private async add(): Promise<void> {
    const key = this.anyKey();
    try {
      this.report.counted.push(`${key} ${await increment(this.counters, key)}`);
    } catch (error) {
      if (this.noted(error).applied === 'unknown') this.report.perhapsCounted += 1;
    }
  }

  private async append(writeId: string): Promise<void> {
    try {
      await (this.writeCount % 2 === 0 ? this.update(writeId) : this.put(writeId));
      this.report.applied.push(writeId);
    } catch (error) {
      this.report[this.noted(error).applied === 'nothing' ? 'notApplied' : 'unknown'].push(writeId);
    }
  }

  private noted(error: unknown): KvorumError {
    if (!(error instanceof KvorumError)) throw error;
    this.report.errors[error.name] = (this.report.errors[error.name] ?? 0) + 1;
    return error;
  }

  private async update(writeId: string): Promise<void> {
    await this.logs.update(this.anyKey(), (log = []) => [...log, writeId]);
  }

  private async put(writeId: string): Promise<void> {
    const key = this.anyKey();
    const found = await this.logs.get(key);
    const condition = found === undefined ? { ifAbsent: true } : { ifMatch: found.version };
    await this.logs.put(key, [...(found?.value ?? []), writeId], condition);
  }

  private anyKey(): string {
    return String(Math.floor(Math.random() * sharedKeys));
  }
}

if (import.meta.filename === process.argv[1]) {
  const [, , urls = '', count = '', name = ''] = process.argv;
  const kv = connect(urls);
  const logs = kv.collection(sharedPrefix, json<string[]>());
  const writer = new Writer(logs, kv.collection(counterPrefix), Number(count), name);
  const runs = Array.from({ length: writesAtOnce }, () => writer.run());
  void Promise.all(runs).then(() => process.stdout.write(JSON.stringify(writer.report)));
}
