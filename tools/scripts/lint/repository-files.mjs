// Lists the files of the repository without Git, so that a clone and a source archive give the same result.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import ignore from 'ignore';

/** Returns the sorted relative paths of the files that no `.gitignore` excludes. Symbolic links are omitted. */
export function repositoryFiles(root) {
  return listDirectory(root, '', () => false).sort();
}

function listDirectory(root, prefix, isIgnoredByParent) {
  const ignoreFile = path.join(root, prefix, '.gitignore');
  const rules = ignore({ ignorecase: false }).add(
    existsSync(ignoreFile) ? readFileSync(ignoreFile, 'utf8') : '',
  );
  const isIgnored = (name) => {
    const { ignored, unignored } = rules.test(name.slice(prefix.length));
    return ignored || (!unignored && isIgnoredByParent(name));
  };
  return readdirSync(path.join(root, prefix), { withFileTypes: true }).flatMap((entry) => {
    const name = prefix + entry.name + (entry.isDirectory() ? '/' : '');
    if (entry.name === '.git' || isIgnored(name)) return [];
    if (entry.isDirectory()) return listDirectory(root, name, isIgnored);
    return entry.isFile() ? [name] : [];
  });
}
