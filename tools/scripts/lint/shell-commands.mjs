// Checks that documented commands work when pasted into bash or zsh. Interactive zsh treats comments as
// arguments and rejects a `?`, `*` or `[` pattern that matches no file. Both shells apply history expansion
// to `!`.

const scriptOnly = /(?:^|[;&|)]\s*)exit\b/m;
const messages = {
  '#': 'zsh treats this comment as arguments: move it to the text',
  '!': 'this ! triggers history expansion: put it in single quotes',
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
 * Returns the problems that prevent pasting a block, with zero-based line numbers. A block that calls `exit`
 * is considered a script and is not checked.
 */
export function checkPasteSafety(commands) {
  if (scriptOnly.test(commands)) return [];
  const faults = [];
  for (const { character, at } of unquotedCharacters(commands)) {
    const line = commands.slice(0, at).split('\n').length - 1;
    const fault = messages[character] ?? `zsh treats this ${character} as a glob pattern: quote it`;
    if (faults.every((known) => known.line !== line)) faults.push({ line, fault });
  }
  return faults;
}

/** Yields the unquoted characters that an interactive shell would not treat literally, and ellipses. */
function* unquotedCharacters(text) {
  // Stack of open double quotes and parentheses.
  const open = [];
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    const isQuoted = open.at(-1) === '"';
    const startsWord = at === 0 || /[\s;&|(]/.test(text[at - 1]);
    const hereDocument = isQuoted ? null : /^<<-?(['"]?)(\w+)\1.*?\n.*?^\s*\2$/ms.exec(text.slice(at));
    if (character === '\\') at += 1;
    else if (hereDocument !== null) at += hereDocument[0].length - 1;
    else if (character === '"') isQuoted ? open.pop() : open.push('"');
    else if (character === '$' && text[at + 1] === '(') open.push(text[(at += 1)]);
    else if (character === '$' && text[at + 1] === '{') at = text.indexOf('}', at);
    else if (character === '$') at += 1;
    else if (character === '!' && /[^\s=(]/.test(text[at + 1] ?? ' ')) yield { character, at };
    else if (isQuoted) continue;
    else if (character === "'") at = text.indexOf("'", at + 1);
    else if (character === '(') open.push('(');
    else if (character === ')') open.pop();
    else if (character === '#' && startsWord) yield { character, at };
    else if (character === '…' || character === '?' || character === '*') yield { character, at };
    else if (character === '[' && !/\s/.test(text[at + 1])) yield { character, at };
    if (at < 0) return;
  }
}
