// Documentation checks: links, anchors and mentioned paths must exist, and commands must be safe to paste.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { repositoryFiles } from './repository-files.mjs';
import { checkPasteSafety, shellBlocks } from './shell-commands.mjs';

const link = /\]\((?!https?:|mailto:)([^)#\s]*)(?:#([^)\s]+))?\)/g;
const folders =
  'backup|bench|charts|cli|client|core|docs|examples|launcher|manifests|monitoring|node|operator|page|platform|scripts|test|tools|ui';
/** Matches a repository path in backticks, such as `core/ring`. */
const namedPath = new RegExp(`\`((?:${folders})/[\\w./-]+)\``, 'g');
/** Matches a shell command in inline code. */
const inlineCommand = /`((?:curl|docker|helm|kill|kubectl|node|npm|npx|promtool) [^`]+)`/g;
/** Matches a reference to a documentation page in code, charts or comments. */
const namedPage = /\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g;

/** Returns one message per documentation problem under `root`. */
export function checkDocuments(root) {
  const files = repositoryFiles(root).filter((file) => /\.(md|ts|mjs|yaml|tpl|txt)$/.test(file));
  return files.flatMap((file) => {
    const text = readFileSync(path.join(root, file), 'utf8');
    return file.endsWith('.md') ? checkDocument(root, file, text) : mentionFaults(root, file, text);
  });
}

/** Returns the problems in one Markdown document. Exported for testing. */
export function checkDocument(root, file, text) {
  const prose = text.replaceAll(/```.*?```/gs, (block) => block.replaceAll(/[^\n]/g, ' '));
  const links = [...prose.matchAll(link)].flatMap(({ 0: whole, 1: target, 2: anchor, index }) => {
    const page = target === '' ? file : path.join(path.dirname(file), target);
    return leadsTo(root, page, anchor, page === file ? text : undefined)
      ? []
      : [`${file}:${lineOf(text, index)}: ${whole.slice(1)} leads nowhere`];
  });
  const paths = [...prose.matchAll(namedPath)]
    .filter(([, name]) => !existsSync(path.join(root, name)))
    .map(({ 1: name, index }) => `${file}:${lineOf(text, index)}: there is no ${name}`);
  const commands = shellBlocks(text).flatMap(({ line, commands: block }) =>
    checkPasteSafety(block).map((found) => `${file}:${line + found.line}: ${found.fault}`),
  );
  const inline = [...prose.matchAll(inlineCommand)].flatMap(({ 1: command, index }) =>
    checkPasteSafety(command).map(({ fault }) => `${file}:${lineOf(text, index)}: ${fault}`),
  );
  return [...links, ...paths, ...commands, ...inline];
}

function mentionFaults(root, file, text) {
  return [...text.matchAll(namedPage)]
    .filter(([, page, anchor]) => !leadsTo(root, page, anchor))
    .map(({ 0: whole, index }) => `${file}:${lineOf(text, index)}: there is no ${whole}`);
}

function leadsTo(root, page, anchor, text) {
  const target = path.join(root, page);
  if (text === undefined && !existsSync(target)) return false;
  if (anchor === undefined) return true;
  return anchorsOf(text ?? readFileSync(target, 'utf8')).has(anchor);
}

/** Returns the anchors that GitHub and GitLab generate from a document's headings. */
function anchorsOf(text) {
  const headings = text.replaceAll(/^```.*?^```/gms, '').matchAll(/^#+ (.*)$/gm);
  return new Set(
    [...headings].map(([, heading]) =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
        .trim()
        .replaceAll(' ', '-'),
    ),
  );
}

function lineOf(text, index) {
  return text.slice(0, index).split('\n').length;
}
