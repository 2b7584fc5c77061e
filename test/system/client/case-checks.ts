/** Assertions for the client cases. They need no test runner, so the cases can run in every runtime. */
import type { Collection } from '@kvorum/client';

export interface ClientCase {
  name: string;
  run: (kv: Collection<string>) => Promise<void>;
}

/**
 * TTL in seconds for a key or claim that a case uses before it waits for the TTL to pass. It must outlast
 * several consecutive writes on a busy host.
 */
export const shortTtl = 4;

type Thrown = abstract new (...given: never[]) => Error;

export function equal(actual: unknown, expected: unknown): void {
  const [found, desired] = [actual, expected].map((value) => JSON.stringify(value));
  if (found !== desired) throw new Error(`${found} instead of ${desired}`);
}

export async function throws<Kind extends Thrown>(
  kind: Kind,
  call: () => Promise<unknown>,
): Promise<InstanceType<Kind>> {
  let result: unknown;
  try {
    result = await call();
  } catch (error) {
    if (error instanceof kind) return error as InstanceType<Kind>;
    throw error;
  }
  throw new Error(`${JSON.stringify(result)} instead of a ${kind.name}`);
}
