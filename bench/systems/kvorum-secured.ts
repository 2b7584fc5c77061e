/** Runs Kvorum with client TLS and token authentication, to measure their overhead. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { hashOfToken, newToken } from '../../platform/access/static-token.js';
import { HttpConnection } from '../wire/http-connection.js';
import { httpKeys, startLauncher, whenReplicated } from './kvorum.js';
import type { System } from './system.js';

const name = 'kvorum-tls';

export const kvorumSecured: System = {
  name,
  promise: {
    write: 'as kvorum, from a client that showed its token by TLS',
    read: 'as kvorum, to such a client',
  },
  needs: null,
  doors: [name],
  async start(folder, port) {
    const token = newToken();
    const access = `${folder}-access.yaml`;
    writeFileSync(access, rulesFor(token));
    const processes = startLauncher(folder, port, ['--tls', '--access-policy-file', access]);
    const { workers } = await whenReplicated(processes, port);
    const credentials = {
      ca: readFileSync(path.join(folder, 'tls', 'ca.crt'), 'utf8'),
      fields: `Authorization: Bearer ${token}\r\n`,
    };
    const door = {
      name,
      title: 'Kvorum by TLS with a token, any worker',
      async connect(client: number) {
        const worker = workers[client % workers.length];
        if (worker === undefined) throw new Error('no workers');
        const connection = await HttpConnection.open(new URL(worker.url), credentials);
        return httpKeys(
          () => connection,
          () => connection.close(),
        );
      },
    };
    return { processes, doors: [door] };
  },
};

function rulesFor(token: string): string {
  return [
    'apiVersion: kvorum.dev/v1alpha1',
    'kind: KvorumAccess',
    'metadata: {name: bench}',
    'spec:',
    `  subjects: [{tokenSha256: '${hashOfToken(token)}'}]`,
    "  rules: [{keys: ['*'], verbs: [read, write, delete, view]}]",
    '',
  ].join('\n');
}
