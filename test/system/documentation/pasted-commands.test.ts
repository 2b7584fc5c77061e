/**
 * Runs the documented shell commands in interactive bash and zsh against a real cluster.
 *
 * @level full
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, jest } from '@jest/globals';
import { readRepositoryFile, repositoryRoot, shellBlocks } from '../../support/code-blocks.js';
import { itWith } from '../../support/conditional-tests.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { runInShell } from '../harness/interactive-shell.js';

/** docs/reference/cli.md is covered by `test/system/cli`, and docs/how-to/backup.md by `backup-procedures`. */
const documents = [
  'README',
  'docs/api_spec',
  'docs/internals/storage',
  'docs/tutorials/quickstart',
  'docs/how-to/monitoring',
  'docs/how-to/troubleshooting',
  'docs/how-to/run-locally',
  'docs/how-to/authentication',
  'docs/how-to/key-expiration',
  'docs/how-to/locks-and-leader-election',
  'docs/how-to/service-registration',
  'docs/how-to/counters-and-rate-limits',
  'docs/how-to/queues',
  'docs/how-to/watch',
  'docs/how-to/transactions',
  'docs/how-to/import-export',
];
/** Matches commands that start a service or need more than a local cluster. */
const elsewhere = /\b(?:npm|kubectl|helm|docker|prometheus|promtool)\b|localhost:(?!740\d)/;
/** Matches unexpected API errors, which curl prints without failing. */
const unexpected = /urn:kvorum:error:(?!precondition-failed|key-not-found|out-of-bounds)/;

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-pasted-'));
let cluster: ProcessCluster;

jest.setTimeout(300_000);

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '8', '--no-restart']);
});

afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await cluster.stop();
});

describe.each(documents)('the commands in %s.md', (document) => {
  const blocks = shellBlocks(readRepositoryFile(`${document}.md`)).filter(
    ({ commands }) => !elsewhere.test(commands),
  );
  const programs = (['sqlite3'] as const).filter((name) =>
    blocks.some(({ commands }) => commands.includes(name)),
  );

  for (const shell of ['bash', 'zsh'] as const) {
    itWith(
      shell,
      'curl',
      ...programs,
    )(`can be pasted into ${shell}`, async () => {
      expect(blocks.length).toBeGreaterThan(0);
      const place = path.join(directory, `${shell}-${path.basename(document)}`);
      mkdirSync(place);
      symlinkSync(cluster.directory, path.join(place, 'kvorum-data'));
      symlinkSync(path.join(repositoryRoot, 'dist'), path.join(place, 'dist'));
      const environment = { KVORUM_URL: cluster.workerUrl(0) };
      for (const { line, commands } of blocks) {
        const { code, output } = await runInShell(
          { shell, cwd: place, port: cluster.port, environment },
          commands,
        ).ended;
        const isFine = code === 0 && !unexpected.test(output);
        expect(isFine ? 'fine' : `line ${line}: code ${code}\n${output}`).toBe('fine');
      }
    });
  }
});
