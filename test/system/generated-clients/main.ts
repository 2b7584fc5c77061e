/**
 * Generates clients from the OpenAPI specification with openapi-generator, compiles them, and checks that
 * each can write and read back all 256 byte values and an empty value. It requires Java, Maven and
 * the toolchains of the selected languages.
 *
 *   node dist/test/system/generated-clients/main.js [python typescript go java csharp]
 */
import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { openApi30Document } from '../../../node/rest/openapi/openapi.js';
import { RunningApi } from '../../integration/api/running-api.js';

interface Language {
  /** Generator name in openapi-generator. */
  generator: string;
  options?: string;
  /** File or directory of the test program. `place` is its destination within the generated client. */
  program: string;
  place: string;
  /** Commands to run in order in the client's directory. The first executable must be installed. */
  commands: string[][];
}

const generatorArtifact = 'org.openapitools:openapi-generator-cli:7.27.0';
const root = path.resolve(import.meta.dirname, '../../../..');
const compiler = path.join(root, 'node_modules/@typescript/native/bin/tsc');
const compilerOptions =
  '--target es2022 --module nodenext --lib es2022,dom,dom.iterable --skipLibCheck --outDir compiled index.ts';

const languages: Record<string, Language> = {
  python: {
    generator: 'python',
    program: 'round-trip.py',
    place: '.',
    commands: [
      ['python3', '-m', 'venv', 'packages'],
      ['packages/bin/pip', 'install', '--quiet', '.'],
      ['packages/bin/python', 'round-trip.py'],
    ],
  },
  typescript: {
    generator: 'typescript-fetch',
    options: 'importFileExtension=.js',
    program: 'round-trip.mjs',
    place: '.',
    commands: [
      ['node', compiler, ...compilerOptions.split(' ')],
      ['node', 'round-trip.mjs'],
    ],
  },
  go: {
    generator: 'go',
    program: 'round_trip_test.go',
    place: '.',
    commands: [
      ['go', 'mod', 'tidy'],
      ['go', 'test', '.'],
    ],
  },
  java: {
    generator: 'java',
    program: 'RoundTripTest.java',
    place: 'src/test/java',
    commands: [['mvn', '--quiet', '--batch-mode', 'test']],
  },
  csharp: {
    generator: 'csharp',
    options: 'targetFramework=net10.0',
    program: 'csharp',
    place: 'round-trip',
    commands: [['dotnet', 'run', '--project', 'round-trip']],
  },
};

const run = promisify(execFile);
const print = (line: string) => process.stdout.write(`${line}\n`);

async function tryLanguage(language: Language, directory: string, jar: string, url: string): Promise<void> {
  const { generator, options, program, place, commands } = language;
  const home = path.join(directory, generator);
  const contract = path.join(directory, 'openapi-3.0.json');
  const extra = options === undefined ? [] : ['--additional-properties', options];
  await run('java', ['-jar', jar, 'generate', '-i', contract, '-g', generator, '-o', home, ...extra], quiet);
  // The generated tests are empty, and do not compile in some languages.
  for (const tests of ['test', 'src/test'])
    await rm(path.join(home, tests), { recursive: true, force: true });
  await mkdir(path.join(home, place), { recursive: true });
  const given = path.join(root, 'test/system/generated-clients', program);
  const target = path.join(home, place, path.extname(program) === '' ? '' : program);
  await cp(given, target, { recursive: true });
  if (generator === 'typescript-fetch') await writeFile(path.join(home, 'package.json'), '{"type":"module"}');
  for (const [command = '', ...rest] of commands)
    await run(command, rest, { ...quiet, cwd: home, env: { ...process.env, KVORUM_URL: url } });
}

const quiet = { maxBuffer: 64 * 1024 * 1024 };

async function main(desired: string[]): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-clients-'));
  const api = await new RunningApi().start();
  try {
    const copy = ['dependency:copy', `-Dartifact=${generatorArtifact}`, `-DoutputDirectory=${directory}`];
    await run('mvn', ['--quiet', '--batch-mode', ...copy], quiet);
    const jar = path.join(directory, `${generatorArtifact.split(':').slice(1).join('-')}.jar`);
    await writeFile(path.join(directory, 'openapi-3.0.json'), JSON.stringify(openApi30Document));
    for (const [name, language] of Object.entries(languages)) {
      if (desired.length > 0 && !desired.includes(name)) continue;
      try {
        await tryLanguage(language, directory, jar, api.url(''));
        print(`${name}: stores and reads back`);
      } catch (error) {
        process.exitCode = 1;
        const { message, stdout = '' } = error as Error & { stdout?: string };
        print(`${name}: FAILED\n${message}\n${stdout}`);
      }
    }
  } finally {
    await api.stop();
    await rm(directory, { recursive: true, force: true });
  }
}

await main(process.argv.slice(2));
