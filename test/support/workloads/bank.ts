/**
 * Clients that transfer money between accounts in different partitions, and an auditor that reads snapshots of
 * all accounts. The transaction soak test and the Kubernetes scenario share this workload.
 */
import { setMaxListeners } from 'node:events';
import type { Random } from '../../simulation/random.js';
import { Actor, type ActorOptions } from './actor.js';
import { checkStrictSerializability } from './checkers/serializability.js';
import { History } from './history.js';
import { sendTransaction, type Operation } from './transaction-request.js';

/** The values of the accounts, by key. A value is a balance, a space and a string that makes it unique. */
export type Accounts = ReadonlyMap<string, string>;

export interface BankOptions extends Pick<ActorOptions, 'endpoints' | 'fetch'> {
  /** The prefix of the accounts. No key may have it at first. */
  prefix: string;
  /** The mean pause between two transfers of a client. */
  pauseMs: number;
  random: Random;
}

const clientCount = 16;
const accountCount = 100;
const openingBalance = 1_000;
const auditPauseMs = 200;
const pollMs = 100;

const balanceOf = (value = '') => Number.parseInt(value, 10);

export class Bank {
  readonly keys: string[];
  /** The numbers of acknowledged transfers and snapshots. */
  readonly activity = { transfers: 0, snapshots: 0 };
  private readonly history = new History();
  private readonly stopping = new AbortController();
  private readonly clients: Actor[];
  private readonly auditor: Actor;
  private readonly wrongTotals: string[] = [];
  /** The start time of the latest transfer or snapshot that succeeded, by actor. */
  private readonly progress = new Map<Actor, number>();
  private loops: Promise<void>[] = [];

  constructor(private readonly options: BankOptions) {
    const { endpoints, fetch, prefix, random } = options;
    const { signal } = this.stopping;
    setMaxListeners(0, signal);
    const shared = { endpoints, fetch, signal, history: this.history, now: () => performance.now() };
    const actor = (name: string) => new Actor({ ...shared, name, random: random.derive(name) });
    this.keys = Array.from({ length: accountCount }, (_, index) => `${prefix}${index}`);
    this.clients = Array.from({ length: clientCount }, (_, index) => actor(`client${index + 1}`));
    this.auditor = actor('auditor');
  }

  /** Opens all accounts in one transaction, and starts the clients and the auditor. */
  async start(): Promise<void> {
    const { auditor, clients, keys, options } = this;
    const puts = keys.map((key) => putBalance(auditor, key, openingBalance));
    if ((await sendTransaction(auditor, { do: puts, read: keys })) === undefined)
      throw new Error(`failed to open the accounts. ${this.history.unexpectedErrors.join()}`);
    this.loops = [
      ...clients.map((client) => client.repeat(options.pauseMs, () => this.transfer(client))),
      auditor.repeat(auditPauseMs, () => this.snapshot()),
    ];
  }

  /** Stops the clients and the auditor, and resolves when their calls have returned. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await Promise.all(this.loops);
  }

  /** Waits until each client has completed a new transfer, and the auditor a new snapshot. Throws on timeout. */
  async waitForProgress(timeoutMs = 60_000): Promise<void> {
    const since = performance.now();
    for (;;) {
      const stalled = [...this.clients, this.auditor].filter((one) => (this.progress.get(one) ?? 0) < since);
      if (stalled.length === 0) return;
      if (performance.now() > since + timeoutMs)
        throw new Error(`no progress within ${timeoutMs} ms: ${stalled.map(({ name }) => name).join(', ')}`);
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
  }

  /** Reads the final accounts, and checks the history. Returns the first violation of each kind. */
  async audit(): Promise<{ accounts: Accounts; violations: string[] }> {
    const accounts = await this.snapshot();
    const { unexpectedErrors, transactions } = this.history;
    const findings = [this.wrongTotals[0], unexpectedErrors[0], checkStrictSerializability(transactions)];
    if (accounts === undefined) findings.push('the final snapshot failed');
    return { accounts: accounts ?? new Map(), violations: findings.filter((each) => each !== undefined) };
  }

  /** Reads all accounts in one transaction, and records a wrong total. Returns undefined if the read fails. */
  private async snapshot(): Promise<Accounts | undefined> {
    const start = performance.now();
    const rows = await sendTransaction(this.auditor, { read: this.keys });
    if (rows === undefined) return undefined;
    const accounts = new Map(rows.map(({ key, value = '' }) => [key, value]));
    const problem = checkTotal(accounts);
    if (problem !== undefined)
      this.wrongTotals.push(`snapshot ${this.activity.snapshots + 1} has ${problem}`);
    this.activity.snapshots += 1;
    this.progress.set(this.auditor, start);
    return accounts;
  }

  /** Pays one or several accounts from another. Transactions on more than two partitions prepare in parallel. */
  private async transfer(client: Actor): Promise<void> {
    const { random } = client;
    const start = performance.now();
    const read = random.shuffled(this.keys).slice(0, random.pick([2, 2, 3, 4]));
    const rows = await sendTransaction(client, { read });
    if (rows === undefined) return;
    const amount = random.integer(1, 9);
    const committed = await sendTransaction(client, {
      read,
      if: rows.map(({ key, version = '' }) => ({ key, version })),
      do: rows.map(({ key, value }, index) =>
        putBalance(client, key, balanceOf(value) + (index === 0 ? -amount * (rows.length - 1) : amount)),
      ),
    });
    if (committed === undefined) return;
    this.activity.transfers += 1;
    this.progress.set(client, start);
  }
}

/** Describes the accounts if any is missing or their total has changed. Otherwise returns undefined. */
export function checkTotal(accounts: Accounts): string | undefined {
  const total = [...accounts.values()].reduce((sum, value) => sum + balanceOf(value), 0);
  if (accounts.size === accountCount && total === accountCount * openingBalance) return undefined;
  return `${accounts.size} accounts with a total of ${total}, expected ${accountCount} with ${accountCount * openingBalance}`;
}

function putBalance(actor: Actor, key: string, balance: number): Operation {
  return { op: 'put', key, value: `${balance} ${actor.unique()}` };
}
