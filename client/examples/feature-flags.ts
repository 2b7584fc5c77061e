/** Feature flags served from an in-memory mirror. Changes reach all processes almost immediately. */
import { createHash } from 'node:crypto';
import { connect, mirror } from '@kvorum/client';
import express from 'express';

// The mirror watches the prefix. If the cluster is unreachable, the flags keep their last values and
// `flags.failure` holds the error.
const flags = await mirror(connect().collection('flags/'));

/** A flag's value is a rollout percentage. Enabled users stay enabled as the percentage increases. */
function isOn(flag: string, user: string): boolean {
  const hash = createHash('sha256').update(`${flag} ${user}`).digest();
  return hash.readUInt32BE() % 100 < Number(flags.get(flag) ?? 0);
}

const app = express();

app.get('/:user', (request, response) => {
  response.send(isOn('dark-mode', request.params.user) ? 'dark\n' : 'light\n');
});

app.listen(Number(process.env.PORT ?? 3000), () => console.log('ready'));
