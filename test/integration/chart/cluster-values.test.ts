/**
 * Tests that the chart passes `cluster` values to the KvorumCluster, and rejects unknown ones.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { parseAllDocuments } from 'yaml';
import { repositoryRoot } from '../../support/code-blocks.js';
import { mergePatch } from '../../support/fake-api/fake-objects.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { describeWith } from '../../support/conditional-tests.js';

/** Renders the chart with the given `cluster` values. Returns the spec of each object by kind. */
function render(cluster: unknown): Record<string, unknown> {
  const chart = path.join(repositoryRoot, 'charts/kvorum');
  const { status, stdout, stderr } = spawnSync(helmProgram, ['template', 'kv', chart, '--values', '-'], {
    input: JSON.stringify({ cluster }),
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(stderr);
  const objects = parseAllDocuments(stdout).map(
    (document) => document.toJS() as { kind: string; spec: unknown } | null,
  );
  return Object.fromEntries(
    objects.filter((object) => object !== null).map(({ kind, spec }) => [kind, spec]),
  );
}

const time = '2026-12-18T14:03:00Z';
const key = { secretName: 'key' };
const volume = { persistentVolumeClaim: { claimName: 'backups', subPath: 'nightly' } };

const spec = {
  acceptDataLoss: '0a1b-2c3d',
  readMode: 'quorum',
  rebalance: { maxConcurrentTransfers: 2 },
  clients: {
    auth: 'permissive',
    extraSANs: ['kv.example'],
    allowUnauthenticatedLoopback: false,
  },
  backup: { target: volume, logArchive: { interval: '30s', retention: '14d' } },
  restore: { source: volume, decryptionKey: key, sourceCluster: 'shop/kv', backupID: 'b', targetTime: time },
};

describeWith('helm')('the `cluster` values of the chart', () => {
  it('keep their names in the KvorumCluster', () => {
    const objects = render(mergePatch(spec, { clients: { grantNamespaceAccess: false } }));
    expect(objects.KvorumCluster).toEqual(mergePatch(render({}).KvorumCluster, spec));
    expect(objects.KvorumAccess).toBeUndefined();
  });

  it.each([
    ['localDoor', { clients: { localDoor: false } }],
    ['ownNamespace', { clients: { ownNamespace: false } }],
    ['auth', { clients: { auth: 'observe' } }],
    ['claim', { backup: { target: { claim: { name: 'backups' } } } }],
    ['reads', { reads: 'confirmed' }],
  ])('are rejected if %s is unknown or invalid', (name, values) => {
    expect(() => render(values)).toThrow(name);
  });
});
