import { expect, it } from '@jest/globals';
import { ImportEvictedError, ImportLimiter } from '../../../node/rest/routes/import-limiter.js';

/** A request body that stalls after its first piece. */
async function* body(bytes: number): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(bytes);
  await new Promise(() => undefined);
}

it('when the limit of concurrent imports is reached, a new import replaces a stalled one but not an active one', async () => {
  let now = 0;
  const places = new ImportLimiter(() => now);
  const ends: Promise<unknown>[] = [];
  const leave: (() => void)[] = [];
  for (let at = 0; at < 8; at += 1) {
    const place = places.acquire();
    if (place === null) throw new Error('no place');
    const pieces = place.chunks(body(at === 3 ? 10 : 10_000_000));
    await pieces.next();
    ends.push(pieces.next());
    leave.push(place.release);
  }
  expect(places.acquire()).toBeNull();
  now = 10_000;
  expect(places.acquire()).not.toBeNull();
  await expect(ends[3]).rejects.toBeInstanceOf(ImportEvictedError);
  expect(places.acquire()).toBeNull();
  leave[0]?.();
  expect(places.acquire()).not.toBeNull();
});
