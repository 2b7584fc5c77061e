/** The code blocks of docs/how-to/backup.md and docs/how-to/restore.md, and how each of them is tested. */
import { codeBlocks, readRepositoryFile, type CodeBlock } from './code-blocks.js';

/**
 * - A name of a local procedure: run by that test in `test/system/backup/backup-procedures.test.ts`.
 * - `kubernetes`: run by `test/cluster/scenarios/backup-procedures.ts`.
 * - `untested`: cannot be run. Its section must be labeled as untested.
 * - `illustration`: not a procedure.
 */
export type Coverage = LocalProcedure | 'kubernetes' | 'untested' | 'illustration';

export type LocalProcedure =
  | 'status'
  | 'targets'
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
  prefixRestore: [/kvorum restore /, 'deleted keys'],
  decryptingRestore: [/npm run restore .*--backup-identity/, 'encryption'],
  recoveryWindow: [/kvorum verify .*--all/, 'point in time'],
  pointInTime: [/npm run restore .*--at /, 'point in time'],
  lostCluster: [/kvorum verify .*\nnpm run restore /, 'lost cluster'],
  manualBackup: [/kvorum backup --to /, 'manual backup'],
  schedule: [/--backup-schedule /, 'targets'],
  s3Target: [/--backup-target 's3:/, 'targets'],
  testRestore: [/kvorum verify .*--restore/, 'test restore'],
  partitionFile: [/^gunzip /, 'inspection'],
  logFile: [/^sqlite3 log/, 'inspection'],
  keyPair: [/kvorum backup-keygen/, 'encryption'],
  encryptingStart: [/--backup-recipients /, 'encryption'],
  age: [/^age --decrypt /, 'manual decryption'],
  credentialsSecret: [/^kubectl create secret .*--from-env-file/, 'kubernetes'],
  keySecret: [/^kubectl create secret .*--from-file/, 'kubernetes'],
  restoreObject: [/kind: KvorumRestore\n/, 'kubernetes'],
  backupObject: [/kind: KvorumBackup\n/, 'kubernetes'],
  scheduleObject: [/kind: KvorumBackupSchedule\n/, 'kubernetes'],
  restoringInstall: [/^helm install /, 'kubernetes'],
  backupUpgrade: [/^helm upgrade .*cluster\.backup\./s, 'kubernetes'],
  restoreUpgrade: [/^helm upgrade .*cluster\.restore\./s, 'kubernetes'],
  restoreValues: [/^cluster:\n {2}restore:/, 'kubernetes'],
  encryptionValues: [/encryption: \{recipients/, 'kubernetes'],
  velero: [/^velero backup create /, 'untested'],
  layout: [/^CLUSTER\/TIMELINE\/\n/, 'illustration'],
} satisfies Record<string, [RegExp, Coverage]>;

export type BlockId = keyof typeof classification;

export interface ClassifiedBlock extends CodeBlock {
  id: BlockId;
  coverage: Coverage;
}

/** The text of both pages, concatenated. */
export const backupGuideText = ['docs/how-to/backup.md', 'docs/how-to/restore.md']
  .map(readRepositoryFile)
  .join('\n');

/**
 * Returns the code blocks of the pages with their classification.
 *
 * @throws Error if a block has no pattern of its own, or a pattern has no block.
 */
export function classifiedBlocks(page = backupGuideText): ClassifiedBlock[] {
  const entries = Object.entries(classification) as [BlockId, [RegExp, Coverage]][];
  const unused = new Set(entries.map(([id]) => id));
  const blocks = codeBlocks(page).map((block) => {
    const entry = entries.find(([, [pattern]]) => pattern.test(block.commands));
    if (entry !== undefined && unused.delete(entry[0]))
      return { ...block, id: entry[0], coverage: entry[1][1] };
    const problem = entry === undefined ? 'is not classified' : `is a second match for "${entry[0]}"`;
    throw new Error(
      `A block of the backup pages ${problem}; add a line to test/support/backup-guide.ts:\n${block.commands}`,
    );
  });
  if (unused.size > 0) throw new Error(`The backup pages have no code block for: ${[...unused].join(', ')}`);
  return blocks;
}

/** Returns the text of one code block. */
export function blockText(id: BlockId): string {
  return classifiedBlocks().find((block) => block.id === id)?.commands ?? '';
}

/** Returns the first inline code span that starts with `start`. @throws Error if there is none. */
export function inlineCode(start: string): string {
  const prose = backupGuideText.replaceAll(/```.*?```/gs, '');
  const found = [...prose.matchAll(/`([^`\n]+)`/g)].find(([, code = '']) => code.startsWith(start));
  if (found?.[1] === undefined)
    throw new Error(`The backup pages have no inline code that starts with ${start}`);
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
