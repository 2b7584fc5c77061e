/** Tests whether a worker admits clients at startup, depending on the access policy on its disk. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { createAuthorizer } from '../../../node/rest/auth/create-authorizer.js';
import { ConfigRejectionTracker } from '../../../node/telemetry/status/rejected-configuration.js';
import { PolicyFile } from '../../../node/storage/policy-file.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-gate-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

const logger = createLogger({ level: 'info', format: 'json', fields: {}, write: () => undefined });

function started(
  waitForAccessPolicy: boolean,
  kept = new PolicyFile(directory, logger),
  rejected = new ConfigRejectionTracker(),
) {
  const settings = { accessPolicyFile: '', auditLevel: 'none', waitForAccessPolicy } as const;
  const around = { metrics: new Metrics(), logger, rejected, worker: { ring: () => null } };
  return createAuthorizer(settings, { keys: null, policyFile: kept, tls: { mode: 'none' }, ...around });
}

it('a worker without a stored access policy allows all clients, unless it is configured to wait for a policy', () => {
  expect([started(false).isOpen, started(true).isPolicyMissing]).toEqual([true, true]);
});

it.each(['', '{"version":3', '{"version":3,"hash":"00","body":"{}"}'])(
  'a worker rejects all clients when its stored access policy is corrupt: %j',
  (contents) => {
    writeFileSync(path.join(directory, 'access.json'), contents);
    expect(started(false).isPolicyMissing).toBe(true);
  },
);

it.each([
  ['is not JSON', 'x', 'not valid JSON'],
  ['has an invalid grant', '{"grants":[{"name":"carts","spec":{}}]}', 'carts: spec.subjects'],
  ['names a rejected resource', '{"rejected":"KvorumAccess carts"}', 'KvorumAccess carts'],
])(
  'a worker reports a received access policy that %s, until a valid one arrives',
  async (_title, text, reason) => {
    const [kept, rejected] = [new PolicyFile(directory, logger), new ConfigRejectionTracker()];
    started(true, kept, rejected);
    const deliver = async (version: number, body: string) => {
      const copy = {
        version,
        hash: createHash('sha256').update(body).digest('hex'),
        body: Buffer.from(body),
      };
      if (await new Promise<boolean>((resolve) => kept.save(copy, resolve))) kept.adopt(copy);
    };
    await deliver(1, text);
    expect(rejected.current()).toEqual([{ kind: 'access_policy', reason: expect.stringContaining(reason) }]);
    await deliver(2, '{}');
    expect(rejected.current()).toEqual([]);
  },
);
