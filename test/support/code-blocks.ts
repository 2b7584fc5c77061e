/** Extracts code blocks from the documentation, with the same parser as the documentation lint. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { loadScript } from './scripts.js';

export interface CodeBlock {
  /** Number of the block's first line in the document. */
  line: number;
  /** Empty if the fence specifies none. */
  language: string;
  commands: string;
}

export const repositoryRoot = path.resolve(import.meta.dirname, '../../..');

export const { codeBlocks, shellBlocks } = loadScript('lint/shell-commands.mjs') as Record<
  'codeBlocks' | 'shellBlocks',
  (text: string) => CodeBlock[]
>;

/** Returns the text of a file, given by its path in the repository. */
export function readRepositoryFile(file: string): string {
  return readFileSync(path.join(repositoryRoot, file), 'utf8');
}

/**
 * Returns the shell code blocks between a heading and the next heading of any level.
 *
 * @throws Error if the section does not exist or has no shell code block.
 */
export function sectionCommands(file: string, heading: string): string[] {
  const section = readRepositoryFile(file)
    .split(/^#{2,} /m)
    .find((text) => text.startsWith(`${heading}\n`));
  const blocks = shellBlocks(section ?? '').map(({ commands }) => commands);
  if (blocks.length === 0) throw new Error(`${file} has no commands under "${heading}"`);
  return blocks;
}
