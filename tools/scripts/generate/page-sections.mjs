// Fills the generated sections of reference pages that also have hand-written text.
import { readFileSync } from 'node:fs';
import path from 'node:path';

/** Returns the file name and text of a page, with each marked section replaced by its entry in `sections`. */
export function pageWithSections(root, name, sections) {
  const text = readFileSync(path.join(root, name), 'utf8');
  const marked = /^(<!-- generated: (.+?) -->)\n.*?^(<!-- end generated -->)$/gms;
  const found = [...text.matchAll(marked)].map((match) => match[2]);
  if (found.join() !== Object.keys(sections).join())
    throw new Error(`${name} must have these generated sections: ${Object.keys(sections).join(', ')}`);
  return [name, text.replaceAll(marked, (_, start, id, end) => `${start}\n\n${sections[id]}\n\n${end}`)];
}

/** Converts a help text to a Markdown sentence. Flags, variables and placeholders become inline code. */
export function helpSentence(help) {
  const literal =
    /`[^`]*`|(?<![\w-])--[a-z][\w-]*|\b(?:KVORUM|AWS)_[A-Z_*]+|\S*[{<]\w+[}>][^\s,;]*|(?<= )\*/g;
  const text = help.replaceAll(literal, (found) => (found.startsWith('`') ? found : `\`${found}\``));
  return `${text.replace(/^(?!kubeconfig)[a-z]/, (letter) => letter.toUpperCase()).replace(/\.$/, '')}.`;
}
