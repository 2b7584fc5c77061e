// Commands in documents, as somebody pastes them into bash or zsh. At its prompt zsh takes a comment for
// arguments, and refuses a command with a `?`, `*` or `[` that matches no file; both shells replace a `!` by
// an earlier command.

const scriptOnly = /(?:^|[;&|)]\s*)exit\b/m;
const whatIsWrong = {
  '#': 'zsh takes this comment for arguments: say it in the text',
  '!': 'a shell takes this ! for an earlier command: put it in single quotes',
  '…': 'a command with … cannot be pasted',
};

/** Returns the `sh` and `bash` code blocks of a document. */
export function shellBlocks(text) {
  return codeBlocks(text).filter(({ language }) => language === 'sh' || language === 'bash');
}

/** Returns the fenced code blocks of a document, each with its language and the number of its first line. */
export function codeBlocks(text) {
  return [...text.matchAll(/^( *(?:\d+\. |[-*] )?)```(\w*)[^`\n]*\n(.*?)^ *```$/gms)].map(
    ({ 1: { length: indent }, 2: language, 3: block, index }) => ({
      language,
      line: text.slice(0, index).split('\n').length + 1,
      commands: block.replaceAll(new RegExp(`^ {1,${indent || 1}}`, 'gm'), (found) => (indent ? '' : found)),
    }),
  );
}

/**
 * What keeps a block from being pasted, with lines counted from 0. A block that exits is a script for a file.
 */
export function pasteFaults(commands) {
  if (scriptOnly.test(commands)) return [];
  const faults = [];
  for (const { sign, at } of unquotedSigns(commands)) {
    const line = commands.slice(0, at).split('\n').length - 1;
    const fault = whatIsWrong[sign] ?? `zsh takes this ${sign} for a pattern of file names: quote it`;
    if (faults.every((known) => known.line !== line)) faults.push({ line, fault });
  }
  return faults;
}

/** Signs that a shell does not take as they are. */
function* unquotedSigns(text) {
  // What is open: a double quote, or the bracket that closes a command within a command.
  const open = [];
  for (let at = 0; at < text.length; at += 1) {
    const sign = text[at];
    const isQuoted = open.at(-1) === '"';
    const begins = at === 0 || /[\s;&|(]/.test(text[at - 1]);
    const hereDocument = isQuoted ? null : /^<<-?(['"]?)(\w+)\1.*?\n.*?^\s*\2$/ms.exec(text.slice(at));
    if (sign === '\\') at += 1;
    else if (hereDocument !== null) at += hereDocument[0].length - 1;
    else if (sign === '"') isQuoted ? open.pop() : open.push('"');
    else if (sign === '$' && text[at + 1] === '(') open.push(text[(at += 1)]);
    else if (sign === '$' && text[at + 1] === '{') at = text.indexOf('}', at);
    else if (sign === '$') at += 1;
    else if (sign === '!' && /[^\s=(]/.test(text[at + 1] ?? ' ')) yield { sign, at };
    else if (isQuoted) continue;
    else if (sign === "'") at = text.indexOf("'", at + 1);
    else if (sign === '(') open.push('(');
    else if (sign === ')') open.pop();
    else if (sign === '#' && begins) yield { sign, at };
    else if (sign === '…' || sign === '?' || sign === '*') yield { sign, at };
    else if (sign === '[' && !/\s/.test(text[at + 1])) yield { sign, at };
    if (at < 0) return;
  }
}
