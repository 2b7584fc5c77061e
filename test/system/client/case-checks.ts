/** Assertions for the client cases. They need no test runner, so the cases can run in every runtime. */
import { inspect, type Collection } from '@kvorum/client';

export interface ClientCase {
  name: string;
  run: (kv: Collection<string>) => Promise<void>;
}

/** Returns the remaining TTL of a key in minutes, rounded up; undefined if it has none. */
export async function minutesLeft(kv: Collection<string>, key: string): Promise<number | undefined> {
  const seconds = (await inspect(kv, key))?.expiresIn;
  return seconds === undefined ? undefined : Math.ceil(seconds / 60 - 0.001);
}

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
