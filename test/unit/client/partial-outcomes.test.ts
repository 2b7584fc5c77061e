/** Tests the errors of calls that consist of several requests and fail after some of them were applied. */
import { expect, it } from '@jest/globals';
import { connect, deleteKeys, redrive, type Fetch } from '@kvorum/client';

const json = (body: object, status = 200) =>
  new Response(JSON.stringify(body), {
    status,
    headers: {
      ETag: '"1-1"',
      'Content-Type': status === 200 ? 'application/json' : 'application/problem+json',
    },
  });
const forbidden = () => json({ code: 'forbidden', detail: 'access denied', applied: 'nothing' }, 403);

/** Returns a client whose writes receive `responses` in order, and whose listings contain three dead letters. */
function clientWith(...responses: (() => Response)[]) {
  const keys = ['a', 'b', 'c'].map((id) => ({ key: `{q}/~dead/${id}~1-1`, version: '1-1' }));
  const fetch: Fetch = (_url, { method }) =>
    Promise.resolve(method === 'GET' ? json({ keys }) : (responses.shift() ?? forbidden)());
  return connect('http://store', { fetch, timeoutMs: 50 });
}

it('deleteKeys reports that nothing was applied if its first request is rejected', async () => {
  const error = { name: 'AccessError', applied: 'nothing' };
  await expect(deleteKeys(clientWith(), { prefix: 'p/' })).rejects.toMatchObject(error);
});

it('deleteKeys reports the keys that it deleted before a failure', async () => {
  const kv = clientWith(() => json({ deleted: 40, complete: false }));
  const error = {
    applied: 'unknown',
    code: 'forbidden',
    message: expect.stringContaining('deleting 40 key(s)'),
  };
  await expect(deleteKeys(kv, { prefix: 'p/' })).rejects.toMatchObject(error);
});

it('redrive reports that nothing was applied if every request is rejected', async () => {
  await expect(redrive(clientWith(), '{q}/')).rejects.toMatchObject({ applied: 'nothing' });
});

it('redrive reports the jobs that it moved before a failure', async () => {
  const kv = clientWith(forbidden, () => json({}));
  const error = { applied: 'unknown', message: expect.stringContaining('moving 1 job(s)') };
  await expect(redrive(kv, '{q}/')).rejects.toMatchObject(error);
});

it('redrive reports an unknown outcome of any concurrent request', async () => {
  const timedOut = () => json({ code: 'outcome-unknown', detail: 'timed out', applied: 'unknown' }, 504);
  const kv = clientWith(forbidden, ...Array<() => Response>(100).fill(timedOut));
  await expect(redrive(kv, '{q}/')).rejects.toMatchObject({ applied: 'unknown' });
});
