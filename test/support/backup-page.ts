/** The code blocks of docs/backup.md, and how each of them is tested. */
import { codeBlocks, readRepositoryFile, type CodeBlock } from './code-blocks.js';

/**
 * - A name of a local procedure: run by that test in `test/system/process/backup-procedures.slow.test.ts`. Use
 *   `succeeds` for commands that only have to exit with 0 against a running cluster with backups.
 * - `kubernetes`: run by `test/cluster/scenarios/backup-procedures.ts`.
 * - `untested`: cannot be run. Its section must be labeled as untested.
 * - `illustration`: not a procedure.
 */
export type Coverage = LocalProcedure | 'kubernetes' | 'untested' | 'illustration';

export type LocalProcedure =
  | 'succeeds'
  | 'schedules'
  | 'deleted keys'
  | 'lost cluster'
  | 'restore options'
  | 'point in time'
  | 'manual backup'
  | 'test restore'
  | 'inspection'
  | 'encryption'
  | 'manual decryption';

/** One line per code block. A block belongs to the first pattern that it matches. */
const classification = {
  undo: [/kvorum undo /, 'deleted keys'],
  decryptingRestore: [/npm run restore .*--backup-identity/, 'encryption'],
  pointInTime: [/npm run restore .*--at /, 'point in time'],
  lostCluster: [/kvorum verify .*\nnpm run restore /, 'lost cluster'],
  localRestore: [/^npm run restore /, 'restore options'],
  manualBackup: [/kvorum backup --to /, 'manual backup'],
  schedules: [/--backup-schedule /, 'schedules'],
  testRestore: [/kvorum verify .*--restore/, 'test restore'],
  partitionFile: [/^gunzip /, 'inspection'],
  logFile: [/^sqlite3 log/, 'inspection'],
  keyPair: [/kvorum backup-keygen/, 'encryption'],
  encryptingStart: [/--backup-recipients /, 'encryption'],
  age: [/^age --decrypt /, 'manual decryption'],
  restoreObject: [/kind: KvorumRestore\n/, 'kubernetes'],
  backupObject: [/kind: KvorumBackup\n/, 'kubernetes'],
  restoringInstall: [/^helm install /, 'kubernetes'],
  backupUpgrade: [/^helm upgrade /, 'kubernetes'],
  restoreValues: [/^cluster:\n {2}restore:/, 'kubernetes'],
  encryptionValues: [/encryption: \{recipients/, 'kubernetes'],
  velero: [/^velero backup create /, 'untested'],
  layout: [/^kvorum-backup\/\n/, 'illustration'],
} satisfies Record<string, [RegExp, Coverage]>;

export type BlockId = keyof typeof classification;

export interface ClassifiedBlock extends CodeBlock {
  id: BlockId;
  coverage: Coverage;
}

export const backupPage = readRepositoryFile('docs/backup.md');

/**
 * Returns the code blocks of the page with their classification.
 *
 * @throws Error if a block has no pattern of its own, or a pattern has no block.
 */
export function classifiedBlocks(page = backupPage): ClassifiedBlock[] {
  const entries = Object.entries(classification) as [BlockId, [RegExp, Coverage]][];
  const unused = new Set(entries.map(([id]) => id));
  const blocks = codeBlocks(page).map((block) => {
    const entry = entries.find(([, [pattern]]) => pattern.test(block.commands));
    if (entry !== undefined && unused.delete(entry[0]))
      return { ...block, id: entry[0], coverage: entry[1][1] };
    const problem = entry === undefined ? 'is not classified' : `is a second match for "${entry[0]}"`;
    throw new Error(
      `docs/backup.md:${block.line}: the block ${problem}; add a line to test/support/backup-page.ts`,
    );
  });
  if (unused.size > 0) throw new Error(`docs/backup.md has no code block for: ${[...unused].join(', ')}`);
  return blocks;
}

/** Returns the text of one code block. */
export function blockText(id: BlockId): string {
  return classifiedBlocks().find((block) => block.id === id)?.commands ?? '';
}

/** Returns the first inline code span that starts with `start`. @throws Error if there is none. */
export function inlineCode(start: string): string {
  const prose = backupPage.replaceAll(/```.*?```/gs, '');
  const found = [...prose.matchAll(/`([^`\n]+)`/g)].find(([, code = '']) => code.startsWith(start));
  if (found?.[1] === undefined)
    throw new Error(`docs/backup.md has no inline code that starts with ${start}`);
  return found[1];
}

/** Values that replace the examples of the page. */
export interface ExampleValues {
  /** An ISO 8601 time. */
  time?: string;
  backupName?: string;
  /** An age public key. */
  recipient?: string;
}

/** Replaces the page's example times, backup names and public keys. */
export function withValues(text: string, { time, backupName, recipient }: ExampleValues): string {
  return text
    .replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d)?Z/g, (example) => time ?? example)
    .replaceAll(/\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ/g, (example) => backupName ?? example)
    .replaceAll('age1…', (example) => recipient ?? example);
}
