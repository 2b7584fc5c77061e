/** Runs background load in a separate process, so that it does not slow down the measured client. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { cpus } from 'node:os';
import path from 'node:path';

const program = path.resolve(import.meta.dirname, '../../../bench/careless/clients.mjs');
const adjustEveryMs = 1_000;
const pauseAtFirstMs = 50;
const leastPauseMs = 0.5;

/** Response counts by client kind and status. */
export type Answers = Record<string, Record<string, number>>;

export class Crowd {
  private readonly child: ChildProcess;
  private readonly answered: Promise<Answers>;
  private said = '';

  constructor(kind: 'careless' | 'ordinary', seconds: number, urls: readonly URL[]) {
    const programArguments = [program, kind, String(seconds), ...urls.map(String)];
    this.child = spawn(process.execPath, programArguments, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.child.stdout?.on('data', (text) => (this.said += String(text)));
    this.child.stdin?.on('error', () => undefined);
    const stop = () => this.child.kill('SIGKILL');
    process.once('exit', stop);
    this.answered = new Promise((resolve, reject) => {
      this.child.once('error', reject);
      this.child.once('exit', (code) => {
        process.off('exit', stop);
        if (code === 0) resolve(JSON.parse(this.said) as Answers);
        else reject(new Error(`the clients ended with code ${code}`));
      });
    });
  }

  /** Resolves with the response counts when the load generator exits. */
  answers(): Promise<Answers> {
    return this.answered;
  }

  /** Adjusts the pause between requests of ordinary clients to keep host CPU utilization at `share`. */
  async keepBusy(share: number): Promise<void> {
    let pauseMs = pauseAtFirstMs;
    const load = new ProcessorLoad();
    const timer = setInterval(() => {
      const factor = load.take() < share ? 0.8 : 1.25;
      pauseMs = Math.min(pauseAtFirstMs * 10, Math.max(leastPauseMs, pauseMs * factor));
      this.child.stdin?.write(`${pauseMs <= leastPauseMs ? 0 : pauseMs}\n`);
    }, adjustEveryMs);
    await this.answered.finally(() => clearInterval(timer));
  }
}

/** Measures host-wide CPU utilization, including unrelated processes. */
export class ProcessorLoad {
  private before = times();

  /** Returns the utilization since the previous call, from 0 to 1. */
  take(): number {
    const now = times();
    const busy = now.busy - this.before.busy;
    const all = now.all - this.before.all;
    this.before = now;
    return all === 0 ? 0 : busy / all;
  }
}

function times(): { busy: number; all: number } {
  let [busy, all] = [0, 0];
  for (const { times: spent } of cpus()) {
    busy += spent.user + spent.nice + spent.sys + spent.irq;
    all += spent.user + spent.nice + spent.sys + spent.irq + spent.idle;
  }
  return { busy, all };
}
