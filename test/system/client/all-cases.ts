/** Runs the client cases in the current runtime, against a real cluster and the in-memory store. */
import { connect, type Collection } from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';
import { clientCases, runCase } from './cases.js';

/** Returns the number of passed cases and one line per failure. */
export async function runAllCases(url: string): Promise<{ passed: number; failures: string[] }> {
  const failures: string[] = [];
  let passed = 0;
  const runAt = async ([store, kv]: [string, Collection<string>]) => {
    for (const [number, one] of clientCases.entries()) {
      try {
        await runCase(one, kv, number);
        passed += 1;
      } catch (error) {
        failures.push(`${one.name} (${store}): ${String(error)}`);
      }
    }
  };
  await Promise.all(Object.entries({ 'real store': connect(url), 'in memory': memoryStore() }).map(runAt));
  return { passed, failures };
}
