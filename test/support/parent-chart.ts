/** Creates a Helm chart that uses the Kvorum chart as a subchart. */
import { cpSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/**
 * Writes the parent chart to a temporary directory, which the caller must delete, and returns its path. The
 * chart has a Service with the name of the release.
 *
 * @param aliases - One dependency is declared per alias; '' declares it without one.
 */
export function createParentChart(subchart: string, aliases: readonly string[]): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-parent-'));
  const write = (name: string, object: object) =>
    writeFileSync(path.join(directory, name), JSON.stringify(object));
  const dependencies = aliases.map((alias) => ({
    ...{ name: 'kvorum', version: '>=0.0.0-0', alias },
    condition: `${alias === '' ? 'kvorum' : alias}.enabled`,
  }));
  write('Chart.yaml', { apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies });
  cpSync(subchart, path.join(directory, 'charts/kvorum'), { recursive: true });
  mkdirSync(path.join(directory, 'templates'));
  write('templates/service.yaml', {
    ...{ apiVersion: 'v1', kind: 'Service', metadata: { name: '{{ .Release.Name }}' } },
    spec: { ports: [{ port: 3_000 }] },
  });
  return directory;
}
