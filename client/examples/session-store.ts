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

app.post('/login/:name', (request, response) => {
  request.session.user = request.params.name;
  response.send('welcome\n');
});

app.get('/', (request, response) => {
  response.send(`${request.session.user ?? 'nobody'}\n`);
});

app.listen(Number(process.env.PORT ?? 3000), () => console.log('ready'));
