/**
 * Checks that the metrics and log events that the runbooks and the operations guides mention exist.
 *
 * @level gate
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { workerMetricDeclarations } from '../../../node/telemetry/metrics/worker-metrics.js';
import { controllerMetricDeclarations } from '../../../operator/metrics/controller-metrics.js';
import { readRepositoryFile, repositoryRoot } from '../../support/code-blocks.js';

const text = [
  ...readdirSync(path.join(repositoryRoot, 'docs/runbooks')).map((file) => `docs/runbooks/${file}`),
  'docs/how-to/monitoring.md',
  'docs/how-to/troubleshooting.md',
]
  .map(readRepositoryFile)
  .join('\n');

it('the runbooks and guides mention only declared metrics', () => {
  const declared = [...workerMetricDeclarations, ...controllerMetricDeclarations].flatMap(({ name, type }) =>
    type === 'histogram' ? [name, `${name}_bucket`, `${name}_sum`, `${name}_count`] : [name],
  );
  const mentioned = [...text.matchAll(/\bkvorum_\w+/g)].map(([name]) => name);
  expect(mentioned.length).toBeGreaterThan(0);
  expect(mentioned.filter((name) => !declared.includes(name))).toEqual([]);
});

it('every log event that the runbooks and guides search for is defined in the code', () => {
  const declarations = readRepositoryFile('core/log-event.ts');
  const searched = [...text.matchAll(/"event":"\(?([\w|]+)/g)].flatMap(([, names = '']) => names.split('|'));
  expect(searched.length).toBeGreaterThan(0);
  expect(searched.filter((name) => !declarations.includes(`'${name}'`))).toEqual([]);
});
