/**
 * Runs the Argo CD health check in GopherLua, which Argo CD embeds, on statuses that the operator plans.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect } from '@jest/globals';
import { parse } from 'yaml';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { planStatus } from '../../../operator/kubernetes/plans/plan-status.js';
import { itWith } from '../../support/conditional-tests.js';
import { buildObservedState, type StateDescription } from '../../unit/kubernetes/observed-state-builder.js';

const patch = readFileSync(new URL('../../../../manifests/argocd-health.yaml', import.meta.url), 'utf8');
const { data } = parse(patch) as { data: Record<string, string> };

function toLua(value: unknown): string {
  if (value === undefined || value === null) return 'nil';
  if (Array.isArray(value)) return `{${value.map(toLua).join()}}`;
  if (typeof value !== 'object') return JSON.stringify(value);
  return `{${Object.entries(value)
    .map(([key, item]) => `[${toLua(key)}]=${toLua(item)}`)
    .join()}}`;
}

/** Returns the health and its message. Argo CD omits most of the standard library, so the script gets only `ipairs`. */
function healthOf(object: object): string[] {
  const program = `local function check()
    ${data['resource.customizations.health.kvorum.dev_KvorumCluster'] ?? ''}
    end
    local health = setfenv(check, { ipairs = ipairs, obj = ${toLua(object)} })()
    print(health.status, health.message)`;
  return execFileSync('glua', ['-e', program], { encoding: 'utf8' }).trim().split('\t');
}

function clusterObject(state: Partial<StateDescription>) {
  const observation = buildObservedState({ workers: [{}, {}, {}, {}], ...state });
  const status = planStatus({ observation, ...planCluster(observation), unapplied: [], rejections: [] });
  return { metadata: { generation: observation.cluster.generation }, spec: state.spec ?? {}, status };
}

itWith('glua').each<[string, Partial<StateDescription>]>([
  ['Healthy', {}],
  ['Healthy', { copies: 1 }],
  ['Progressing', { noRing: true }],
  ['Progressing', { spec: { workers: 5 } }],
  ['Progressing', { workers: [{ outdated: true }, {}, {}], underReplicated: 2 }],
  ['Suspended', { spec: { workers: 5, paused: true } }],
  ['Degraded', { withoutQuorum: 1 }],
  ['Degraded', { withoutQuorum: 1, spec: { paused: true } }],
  ['Degraded', { spec: { workers: 'many' } }],
  ['Degraded', { haltReason: 'the ring is invalid' }],
])('the Argo CD health is %s for %j', (health, state) => {
  const object = clusterObject(state);
  expect(healthOf(object)).toEqual([health, object.status?.message]);
});

itWith('glua')('the Argo CD health is Progressing until the operator has processed the spec', () => {
  const ready = clusterObject({});
  expect(healthOf({ ...ready, status: undefined })[0]).toBe('Progressing');
  expect(healthOf({ ...ready, metadata: { generation: ready.metadata.generation + 1 } })[0]).toBe(
    'Progressing',
  );
});
