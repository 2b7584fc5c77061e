/** A small installation, for the scenarios that test how the operator converges. */
import { asObject } from '../../operator/kubernetes/objects/untrusted-fields.js';
import { waitFor } from './commands.js';
import type { Kubernetes } from './kubernetes.js';
import { recordScenario } from './scenarios/installation.js';
import type { FieldValues } from './spec-changes.js';
import { settings, type Row, type Trial } from './trial.js';

/** Time within which the status should report a misconfiguration. Missing it does not fail a test. */
export const reportTargetMs = 30_000;
const reportTimeoutMs = 75_000;
const convergenceTimeoutMs = 300_000;
const keyCount = 100;

export class SmallCluster {
  readonly kubernetes: Kubernetes;

  constructor(
    readonly trial: Trial,
    readonly row: Row,
  ) {
    this.kubernetes = trial.kubernetes;
  }

  /** Installs or upgrades the release, with 8 partitions, one operator and the given chart values. */
  helmUpgrade(values: string[], options: string[] = [], image?: string): Promise<void> {
    const all = settings('cluster.partitions=8', 'operator.replicas=1', ...values);
    return this.trial.helmUpgrade([...all, ...options], image);
  }

  async apply(...items: object[]): Promise<void> {
    const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await this.kubernetes.kubectl(['apply', '--filename=-'], { input });
  }

  /** Replaces the spec with `base`, modified by each of `changes` in turn. */
  async setSpec(base: object, ...changes: FieldValues[]): Promise<void> {
    const value = asObject(structuredClone(base));
    for (const [path, field] of changes.flatMap((values) => Object.entries(values))) {
      const names = path.split('.');
      const name = names.pop() ?? '';
      const parent = names.reduce((fields, step) => (fields[step] = asObject(fields[step])), value);
      if (field === null) Reflect.deleteProperty(parent, name);
      else parent[name] = field;
    }
    const patch = JSON.stringify([{ op: 'replace', path: '/spec', value }]);
    const { kubernetes } = this;
    await kubernetes.kubectl([
      'patch',
      'kvorumcluster',
      kubernetes.release,
      '--type=json',
      `--patch=${patch}`,
    ]);
  }

  /** Returns the messages of the status. Throws if it does not reflect the latest spec yet. */
  async statusText(): Promise<string> {
    const { metadata, status } = await this.kubernetes.cluster();
    if (status?.observedGeneration !== metadata.generation) throw new Error('the status is outdated');
    const conditions = (status.conditions ?? []).filter(({ type }) => /Degraded|BackupHealthy/.test(type));
    return [status.message, ...conditions.map(({ message }) => message)].join('\n');
  }

  /** Waits until `read` returns text that matches `cause`, and logs how long that took. */
  async expectCause(cause: RegExp, read = () => this.statusText()): Promise<void> {
    const startedAt = performance.now();
    const probe = async () => {
      const text = await read();
      return text.split('\n').find((line) => cause.test(line)) ?? Promise.reject(new Error(text));
    };
    const line = await waitFor(`a status that matches ${String(cause)}`, reportTimeoutMs, probe, 1_000);
    const elapsedMs = performance.now() - startedAt;
    this.row.isPromiseKept &&= elapsedMs <= reportTargetMs;
    this.trial.log(`    ${Math.round(elapsedMs / 1_000)} s: ${line.slice(0, 300)}`);
  }

  /** Waits until the latest spec is in effect, and nothing but a low replication factor is reported. */
  async converge(): Promise<void> {
    const probe = async () => {
      const { metadata, status } = await this.kubernetes.cluster();
      const reasonOf = (wanted: string) =>
        status?.conditions?.find(({ type }) => type === wanted)?.reason ?? '';
      const isHealthy = reasonOf('Ready') === 'Ready' && /Healthy|LowReplication/.test(reasonOf('Degraded'));
      if (isHealthy && status?.observedGeneration === metadata.generation) return true;
      throw new Error(`${reasonOf('Degraded')}: ${status?.message ?? 'no status'}`);
    };
    await waitFor('convergence', convergenceTimeoutMs, probe, 1_000);
  }

  /** Runs one step. A failure is recorded with its name, and does not end the scenario. */
  async step(name: string, act: () => Promise<void>): Promise<void> {
    const startedAt = performance.now();
    try {
      await act();
      this.trial.log(`  ${name}: ${Math.round((performance.now() - startedAt) / 1_000)} s`);
    } catch (error) {
      this.row.problems.push(`${name}: ${String(error)}`);
      this.trial.log(`  ${name}: FAILED: ${String(error)}`);
    }
  }

  async writeKeys(): Promise<void> {
    await this.accessKeys('PUT');
  }

  /** Throws unless all keys of {@link writeKeys} have their values. */
  async checkKeys(): Promise<void> {
    await this.accessKeys('GET');
  }

  private accessKeys(method: 'PUT' | 'GET'): Promise<string> {
    const program = `
      for (let i = 0; i < ${keyCount}; i += 1) {
        const options = '${method}' === 'PUT' ? { method: 'PUT', body: 'value-' + i } : {};
        const response = await fetch('http://127.0.0.1:8081/v1/kv/kept/' + i, options);
        const text = await response.text();
        if (!response.ok || ('${method}' === 'GET' && text !== 'value-' + i))
          throw new Error('key ' + i + ': ' + response.status + ' ' + text);
      }`;
    const { kubernetes } = this;
    const command = ['node', '--input-type=module', '--eval', program];
    const exec = () => kubernetes.kubectl(['exec', `${kubernetes.release}-worker-0`, '--', ...command]);
    return waitFor(`${method} of ${keyCount} keys`, 20_000, exec);
  }
}

/** Runs `act`, and records the result under `name`. */
export function withSmallCluster(
  trial: Trial,
  name: string,
  promise: string,
  act: (cluster: SmallCluster) => Promise<void>,
): Promise<void> {
  return recordScenario(trial, name, promise, (row) => act(new SmallCluster(trial, row)));
}

/** Returns the manifest of an empty PVC. */
export function claimManifest(name: string): object {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
}
