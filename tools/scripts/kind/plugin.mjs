// Makes `kubectl kvorum` available from a clone, without root privileges.
import { existsSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';

const command = 'kubectl-kvorum';

/**
 * Links the plugin into .kvorum/bin in the clone. If the PATH has no such plugin but contains ~/.local/bin or
 * ~/bin, also links it there. Returns the shell commands that the user must run before using it.
 */
export function linkPlugin(root) {
  const link = (directory) => {
    const file = path.join(directory, command);
    if (existsSync(file)) return;
    mkdirSync(directory, { recursive: true });
    // Removes a dangling link, such as one to a deleted clone.
    rmSync(file, { force: true });
    symlinkSync(path.join(root, 'tools/scripts/kubectl-kvorum.mjs'), file);
  };
  const own = path.join(root, '.kvorum/bin');
  link(own);
  // npm adds node_modules/.bin to the PATH of a script, but the user's shell does not have it.
  const directories = (process.env.PATH ?? '')
    .split(path.delimiter)
    .filter((name) => !name.includes('node_modules'));
  if (directories.some((directory) => existsSync(path.join(directory, command)))) return [];
  const personal = ['.local/bin', 'bin']
    .map((name) => path.join(homedir(), name))
    .find((name) => directories.includes(name));
  const exportPath = [`export PATH="${own}:$PATH"`];
  if (personal === undefined) return exportPath;
  try {
    link(personal);
  } catch {
    return exportPath;
  }
  console.error(`Linked the kubectl plugin as ${path.join(personal, command)}`);
  return [];
}
