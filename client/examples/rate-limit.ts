/** Exact rate limit of 100 requests per minute per user, shared by all instances of this application. */
import { connect, increment, KvorumError } from '@kvorum/client';
import express from 'express';

const kv = connect();
const limit = { max: 100, ttl: 60 };

/** Counts a request. The one-minute window starts when the first request creates the counter. */
async function isAllowed(user: string): Promise<boolean> {
  try {
    await increment(kv, `requests/${user}`, 1, limit);
    return true;
  } catch (error) {
    // If an earlier attempt got no response, this code arrives in an UnknownOutcomeError.
    if (error instanceof KvorumError && error.code === 'out-of-bounds') return false;
    throw error;
  }
}

const app = express();

app.get('/:user', async (request, response) => {
  if (await isAllowed(request.params.user)) response.send('here you are\n');
  else response.status(429).set('Retry-After', String(limit.ttl)).send('too many requests\n');
});

app.listen(Number(process.env.PORT ?? 3000), () => console.log('ready'));
