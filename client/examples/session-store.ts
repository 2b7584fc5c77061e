/** Express application with durable sessions, which expire 30 minutes after their last use. */
import { connect } from '@kvorum/client';
import { createSessionStore } from '@kvorum/client/express-session';
import express from 'express';
import session from 'express-session';

declare module 'express-session' {
  interface SessionData {
    user: string;
  }
}

const store = createSessionStore(session, connect().collection('sessions/'), { ttl: 1_800 });

const app = express();
const secret = process.env.SESSION_SECRET ?? 'for this example alone';
app.use(session({ store, secret, resave: false, saveUninitialized: false }));

app.post('/login/:name', (request, response, next) => {
  request.session.user = request.params.name;
  // The automatic save runs after the status has been sent, so its failure would not fail the login.
  request.session.save((error: unknown) =>
    error instanceof Error ? next(error) : response.send('welcome\n'),
  );
});

app.get('/', (request, response) => {
  response.send(`${request.session.user ?? 'nobody'}\n`);
});

app.listen(Number(process.env.PORT ?? 3000), () => console.log('ready'));
