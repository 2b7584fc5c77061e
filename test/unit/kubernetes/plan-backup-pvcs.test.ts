/** Tests which pod serves a backup PVC, and for how long. */
import { describe, expect, it } from '@jest/globals';
import type { StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import { planBackupPvcServers } from '../../../operator/kubernetes/plans/plan-backup-pvcs.js';
import { buildObservedState, type StateDescription } from './observed-state-builder.js';

const workers = [{}, {}, {}, {}];
const claimed = (name: string) => ({ target: { persistentVolumeClaim: { claimName: name } } });

/** Returns the PVC name and replica count of each planned server StatefulSet, by StatefulSet name. */
function served(overrides: Partial<StateDescription>, change: object = {}): Record<string, string> {
  const objects = planBackupPvcServers({ ...buildObservedState({ workers, ...overrides }), ...change });
  const found: Record<string, string> = {};
  for (const { body, name } of objects.filter(({ resource }) => resource === 'statefulsets')) {
    const { spec } = body as StatefulSet;
    const volume = spec?.template?.spec?.volumes?.find((one) => one.name === 'backups');
    found[name] = `${volume?.persistentVolumeClaim?.claimName} ${spec?.replicas}`;
  }
  return found;
}

function serverOf(name: string, claimName: string): StatefulSet {
  const volumes = [{ name: 'backups', persistentVolumeClaim: { claimName } }];
  return { metadata: { name }, spec: { replicas: 1, template: { spec: { volumes } } } };
}

describe('a backup PVC', () => {
  it('is mounted by one file server pod as long as the cluster spec references it', () => {
    expect(served({})).toEqual({});
    expect(served({ spec: { backup: claimed('nightly') } })).toEqual({ 'kv-backups': 'nightly 1' });
    const left = [serverOf('kv-backups', 'nightly')];
    expect(served({ claimServers: left })).toEqual({ 'kv-backups': 'nightly 0' });
  });

  it('that is the source of a restore is served by a pod only until the restored cluster has started', () => {
    const overrides = { spec: { restore: { source: claimed('old').target } }, noRing: true };
    expect(served(overrides)).toEqual({ 'kv-restored': 'old 1' });
    const claimServers = [serverOf('kv-restored', 'old')];
    expect(served({ spec: overrides.spec, claimServers })).toEqual({ 'kv-restored': 'old 0' });
    // A newly started operator does not know yet whether a ring exists.
    expect(served({ ...overrides, claimServers }, { controller: null })).toEqual({});
  });

  it('has a single pod if it is both the restore source and the backup target', () => {
    const spec = { restore: { source: claimed('all').target }, backup: claimed('all') };
    expect(served({ spec, noRing: true })).toEqual({ 'kv-backups': 'all 1' });
  });

  it('is exposed by a Service of the same name that selects only its pod', () => {
    const [service, set] = planBackupPvcServers(
      buildObservedState({ workers, spec: { backup: claimed('nightly') } }),
    );
    expect(service).toMatchObject({ resource: 'services', name: 'kv-backups' });
    const { selector } = (service?.body as { spec: { selector: object } }).spec;
    expect(set?.body).toMatchObject({ spec: { template: { metadata: { labels: selector } } } });
    expect(selector).toMatchObject({ 'app.kubernetes.io/component': 'backups' });
  });

  it('has a short grace period, which bounds the replacement of a pod that misses SIGTERM', () => {
    const [, set] = planBackupPvcServers(
      buildObservedState({ workers, spec: { backup: claimed('nightly') } }),
    );
    expect(set?.body).toMatchObject({ spec: { template: { spec: { terminationGracePeriodSeconds: 10 } } } });
  });
});
