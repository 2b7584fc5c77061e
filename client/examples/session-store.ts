/** Durable session store for `express-session`. Sessions expire 30 minutes after their last use. */
import { connect, ConflictError, json, renew } from '@kvorum/client';
import express from 'express';
import session, { type SessionData } from 'express-session';

declare module 'express-session' {
  interface SessionData {
    user: string;
  }
}

const sessions = connect().collection('sessions/', json<SessionData>());
const seconds = 1_800;

type Done = (error?: unknown) => void;
const ignore = () => undefined;

class KvorumStore extends session.Store {
  override get(id: string, done: (error: unknown, data?: SessionData) => void): void {
    sessions.get(id).then((found) => done(null, found?.value), done);
  }

  override set(id: string, data: SessionData, done: Done = ignore): void {
    sessions.put(id, data, { ttl: seconds }).then(() => done(), done);
  }

  /** Renews the TTL without rewriting the session. Called for requests that do not modify it. */
  override touch(id: string, _data: SessionData, done: Done = ignore): void {
    // The session may have just expired.
    const failed = (error: unknown) => done(error instanceof ConflictError ? undefined : error);
    renew(sessions, id, seconds).then(() => done(), failed);
  }

  override destroy(id: string, done: Done = ignore): void {
    sessions.delete(id).then(() => done(), done);
  }
}

const app = express();
const secret = process.env.SESSION_SECRET ?? 'for this example alone';
app.use(session({ store: new KvorumStore(), secret, resave: false, saveUninitialized: false }));

app.post('/login/:name', (request, response) => {
  request.session.user = request.params.name;
  response.send('welcome\n');
});

app.get('/', (request, response) => {
  response.send(`${request.session.user ?? 'nobody'}\n`);
});

app.listen(Number(process.env.PORT ?? 3000), () => console.log('ready'));
