/** Extracts the TypeScript examples from the documentation into files that can be compiled and run. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';

const root = path.resolve(import.meta.dirname, '../../../..');
/**
 * The output directory. It is inside the repository, as the documentation instructs, so the client resolves.
 */
const directory = path.join(root, 'dist', `pasted-${process.pid}`);

/** The documents whose TypeScript examples are compiled and run. */
export const documentsWithCode = [
  'README.md',
  'client/README.md',
  'docs/how-to/key-expiration.md',
  'docs/how-to/locks-and-leader-election.md',
  'docs/how-to/service-registration.md',
  'docs/how-to/counters-and-rate-limits.md',
  'docs/how-to/queues.md',
  'docs/how-to/watch.md',
  'docs/how-to/transactions.md',
  'docs/how-to/keyv.md',
];

/**
 * Writes each example to a file and returns the paths. `change` can rewrite the code, such as its addresses.
 */
export function writeExamples(document: string, change = (code: string) => code): string[] {
  const text = readFileSync(path.join(root, document), 'utf8');
  mkdirSync(directory, { recursive: true });
  return [...text.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code = ''], index) => {
    const file = path.join(directory, `${document.replaceAll(/\W/g, '-')}-${index}.mts`);
    writeFileSync(file, change(code));
    return file;
  });
}

export function removeExamples(): void {
  rmSync(directory, { recursive: true, force: true });
}

/** Transpiles an example to JavaScript that any Node.js version can run, and returns its path. */
export function transpileExample(file: string): string {
  const { outputText } = ts.transpileModule(readFileSync(file, 'utf8'), {
    compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext },
  });
  const output = file.replace(/\.mts$/, '.mjs');
  writeFileSync(output, outputText);
  return output;
}

/** Returns the diagnostics from compiling the files in strict mode. */
export function compileErrors(files: string[]): string[] {
  const program = ts.createProgram(files, {
    strict: true,
    noEmit: true,
    target: ts.ScriptTarget.ES2022,
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
    lib: ['lib.es2023.d.ts', 'lib.dom.d.ts'],
    types: [],
  });
  return ts
    .getPreEmitDiagnostics(program)
    .map(
      ({ file, messageText }) => `${file?.fileName}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`,
    );
}
