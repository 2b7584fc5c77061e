/**
 * Tests that the client reports write outcomes correctly when requests and responses are lost, or requests
 * arrive long after their call has returned.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { connect, KvorumError, type Applied, type Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

const callers = 100;
const callsEach = 8;
const keys = 4;
const lateMsMax = 300;

/** A lossy network to an in-memory store that records which writes were applied. */
class UnreliableNetwork {
  /** The number of times each write was applied, by idempotency key. */
  readonly applied = new Map<string, number>();
  private readonly versions = new Set<string>();
  private readonly store = new MemoryStore();
  private readonly late: Promise<unknown>[] = [];

  readonly fetch: Fetch = async (url, init) => {
    const chance = Math.random();
    if (url.endsWith('/readyz') || chance < 0.6) return this.deliver(url, init);
    if (chance < 0.7) throw new Error('connect ECONNREFUSED');
    if (chance < 0.8) {
      this.late.push(
        new Promise((resolve) => setTimeout(resolve, Math.random() * lateMsMax)).then(() =>
          this.deliver(url, init),
        ),
      );
      throw new Error('the connection broke');
    }
    if (chance < 0.9) await this.deliver(url, init);
    throw new Error('the connection broke');
  };

  async settled(): Promise<void> {
    await Promise.all(this.late);
  }

  private async deliver(...[url, init]: Parameters<Fetch>): ReturnType<Fetch> {
    const reply = await this.store.fetch(url, init);
    const version = reply.headers.get('etag') ?? reply.headers.get('kvorum-version');
    // A retry returns the version of the first attempt, which is already recorded.
    if (init.method !== 'GET' && reply.status < 300 && version !== null && !this.versions.has(version)) {
      this.versions.add(version);
      const name = init.headers['Idempotency-Key'] ?? '';
      this.applied.set(name, (this.applied.get(name) ?? 0) + 1);
    }
    return reply;
  }
}

type ReportedOutcome = Applied | 'once';

/** Makes a random write, and returns its idempotency key and reported outcome. */
async function anyCall(fetch: Fetch): Promise<{ name: string; reported: ReportedOutcome }> {
  let name = '';
  const kv = connect('http://store', {
    timeoutMs: 400,
    fetch(url, init) {
      name = init.headers['Idempotency-Key'] ?? name;
      return fetch(url, init);
    },
  });
  const key = `key ${Math.floor(Math.random() * keys)}`;
  const kind = Math.random();
  try {
    if (kind < 0.4) await kv.put(key, 'value', { ifAbsent: true });
    else if (kind < 0.6) await kv.put(key, 'value');
    else if (kind < 0.8) {
      const receipt = await kv.delete(key);
      return { name, reported: receipt === undefined ? 'nothing' : 'once' };
    } else await kv.update(key, (value = '') => `${value}.`);
    return { name, reported: 'once' };
  } catch (error) {
    if (error instanceof KvorumError) return { name, reported: error.applied };
    throw error;
  }
}

describe('on a network that drops and delays messages', () => {
  it('the client correctly reports whether each write was applied, and no write is applied twice', async () => {
    const network = new UnreliableNetwork();
    const calls: { name: string; reported: ReportedOutcome }[] = [];
    const call = async () => {
      for (let turn = 0; turn < callsEach; turn += 1) calls.push(await anyCall(network.fetch));
    };
    await Promise.all(Array.from({ length: callers }, call));
    await network.settled();
    const times = ({ name }: { name: string }) => network.applied.get(name) ?? 0;
    const reported = (what: ReportedOutcome) => calls.filter((one) => one.reported === what);
    expect(reported('once').filter((one) => times(one) !== 1)).toEqual([]);
    expect(reported('nothing').filter((one) => times(one) !== 0)).toEqual([]);
    expect(reported('unknown').filter((one) => times(one) > 1)).toEqual([]);
    // All three outcomes occurred, and some writes with an unknown outcome were applied.
    expect(
      Math.min(reported('once').length, reported('nothing').length, reported('unknown').length),
    ).toBeGreaterThan(10);
    expect(reported('unknown').some((one) => times(one) === 1)).toBe(true);
  });
});
