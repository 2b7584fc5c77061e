/** Tests that the chart honors the values of release 0.2.0, and writes objects that its CRD does not prune. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { parseAllDocuments } from 'yaml';
import { repositoryRoot } from '../../support/code-blocks.js';
import { mergePatch } from '../../support/fake-api/fake-objects.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { describeWith } from '../../support/conditional-tests.js';
import { previousLoopbackField } from '../../support/previous-names.js';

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
const claim = { claim: { name: 'backups', folder: 'nightly' } };
const volume = { persistentVolumeClaim: { claimName: 'backups', subPath: 'nightly' } };

const previousSpec = {
  acceptLoss: '0a1b-2c3d',
  reads: 'confirmed',
  rebalance: { maxConcurrentCopies: 2 },
  clients: { auth: 'observe', names: ['kv.example'], [previousLoopbackField]: false },
  backup: { target: claim, log: { every: '30s', keep: '14d' } },
  restore: { target: claim, identity: key, store: 'shop/kv', backup: 'b', at: time },
};
const current = {
  acceptDataLoss: '0a1b-2c3d',
  readMode: 'quorum',
  rebalance: { maxConcurrentTransfers: 2 },
  clients: {
    auth: 'permissive',
    extraSANs: ['kv.example'],
    allowUnauthenticatedLoopback: false,
    grantNamespaceAccess: false,
  },
  backup: { target: volume, logArchive: { interval: '30s', retention: '14d' } },
  restore: { source: volume, decryptionKey: key, sourceCluster: 'shop/kv', backupID: 'b', targetTime: time },
};
/** The values that `helm upgrade --reuse-values` passes on from a default installation of 0.2.0. */
const previousDefaults = {
  acceptLoss: '',
  reads: 'lease',
  rebalance: { maxConcurrentCopies: 8 },
  clients: { names: [], [previousLoopbackField]: true, ownNamespace: true },
};

describeWith('helm')('renamed Helm values', () => {
  it.each([
    ['the previous names', mergePatch(previousSpec, { clients: { ownNamespace: false } })],
    ['the current names', current],
    ['the current names and the previous defaults', mergePatch(previousDefaults, current)],
  ])('take effect with %s', (_names, values) => {
    const { KvorumCluster: spec, KvorumAccess: access } = render(values);
    const rebalance = { ...previousSpec.rebalance, maxBytesPerSecond: expect.any(Number) };
    expect(spec).toEqual({ ...(render({}).KvorumCluster as object), ...previousSpec, rebalance });
    expect(access).toBeUndefined();
  });

  it('the Helm chart fails if a renamed value is set differently under its old and its new name', () => {
    expect(() =>
      render({ clients: { [previousLoopbackField]: false, allowUnauthenticatedLoopback: true } }),
    ).toThrow('cluster.clients.localDoor was renamed to cluster.clients.allowUnauthenticatedLoopback');
  });
});
