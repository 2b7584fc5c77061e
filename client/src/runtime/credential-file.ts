/** Reads token and CA files. */
import { InvalidRequestError } from '../errors.js';
import { nodeModule } from './node-modules.js';

/** How long the content of a file is used before the file is read again, in milliseconds. */
export const fileCacheMs = 1_000;

const kinds = {
  token: { defaultPath: '/etc/kvorum/token', format: /^\s*[!-~]+\s*$/, expected: 'a token' },
  CA: {
    defaultPath: '/etc/kvorum/ca.crt',
    format: /-END (\w+ )?CERTIFICATE-/,
    expected: 'a PEM certificate',
  },
};

/**
 * Returns a function that reads a credential from a file, and throws an `InvalidRequestError` if it cannot.
 *
 * @param path - The configured file. Without one, the default file is used from the moment it exists, and the
 *   function returns an empty string until then.
 */
export function createFileReader(kind: keyof typeof kinds, path: string | undefined): () => string {
  const { defaultPath, format, expected } = kinds[kind];
  let file = path;
  return () => {
    file ??= exists(defaultPath) ? defaultPath : undefined;
    if (file === undefined) return '';
    try {
      const content = nodeModule('node:fs')?.readFileSync(file, 'utf8');
      if (content === undefined) throw new Error('this runtime has no file system');
      if (!format.test(content)) throw new Error(`it does not contain ${expected}`);
      return content;
    } catch (cause) {
      const message = `Cannot read the ${kind} file ${file}: ${(cause as Error).message}.`;
      throw new InvalidRequestError(message, { code: 'unreadable-credentials', applied: 'nothing', cause });
    }
  };
}

function exists(path: string): boolean {
  try {
    return nodeModule('node:fs')?.existsSync(path) === true;
  } catch {
    // The permission model of the runtime denies access to the file system.
    return false;
  }
}
