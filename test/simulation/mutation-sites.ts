/**
 * Finds the sites where production code calls `isRuleEnabled('rule')`. They are read from the compiled files, so new
 * sites are found automatically. Each site is a separate mutation, identified at run time by the call stack.
 */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { isRuleEnabled, safetyRules, type SafetyRuleName } from '../../core/safety-rules.js';

export interface MutationSite {
  rule: SafetyRuleName;
  /** The calling file and function, with a number if the function has several calls for the rule. */
  name: string;
  /** File, line and column of the compiled call. */
  position: string;
}

const compiled = fileURLToPath(new URL('../../', import.meta.url));
const serverDirectories = ['backup', 'core', 'node', 'operator', 'platform'];
/**
 * Matches a comment line (which the compiler keeps), the start of a function or method, or a `isRuleEnabled` call.
 */
const landmark = new RegExp(
  [
    /^\s*(?:\/?\*|\/\/).*$/,
    /^(?:export )?function (\w+)\(/,
    /^ {2}(?:get |static )*(?!(?:if|for|while|switch)\b)(\w+)\(.*\{$/,
    /\bisRuleEnabled\("([\w-]+)"\)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gm',
);

/**
 * Returns the mutation sites of the server code. Other content of the build directory, such as release artifacts and
 * benchmark baselines, is ignored.
 */
export function findSites(buildDirectory = compiled): MutationSite[] {
  return readdirSync(buildDirectory)
    .filter((directory) => serverDirectories.includes(directory))
    .flatMap((directory) =>
      readdirSync(path.join(buildDirectory, directory), { recursive: true, encoding: 'utf8' }).map((file) =>
        [directory, ...file.split(path.sep)].join('/'),
      ),
    )
    .filter((file) => file.endsWith('.js'))
    .sort()
    .flatMap((file) => parseSites(file, readFileSync(path.join(buildDirectory, file), 'utf8')));
}

/** Exported for its test. */
export function parseSites(file: string, text: string): MutationSite[] {
  const sites: MutationSite[] = [];
  const counts = new Map<string, number>();
  let within = '';
  for (const match of text.matchAll(landmark)) {
    const [, plain, method, rule] = match;
    within = plain ?? method ?? within;
    if (rule === undefined || !(rule in safetyRules)) continue;
    const plainName = `${file.slice(0, -'.js'.length)} ${within}`;
    const count = (counts.get(`${rule} ${plainName}`) ?? 0) + 1;
    counts.set(`${rule} ${plainName}`, count);
    const before = text.slice(0, match.index);
    const line = before.split('\n').length;
    const column = match.index - before.lastIndexOf('\n');
    sites.push({
      rule: rule as SafetyRuleName,
      name: count === 1 ? plainName : `${plainName} ${count}`,
      position: `${file}:${line}:${column}`,
    });
  }
  return sites;
}

/**
 * Returns a predicate for `disableRule` that tests whether this site is the caller. Valid only inside `isRuleEnabled`.
 */
export function isCalledFrom({ position }: MutationSite): () => boolean {
  return () => {
    const { stackTraceLimit } = Error;
    const prepareStackTrace: unknown = Reflect.get(Error, 'prepareStackTrace');
    const asker = { stack: '' };
    try {
      Error.stackTraceLimit = 1;
      Error.prepareStackTrace = (_error, [site]) =>
        `${site?.getFileName() ?? ''}:${site?.getLineNumber() ?? 0}:${site?.getColumnNumber() ?? 0}`;
      Error.captureStackTrace(asker, isRuleEnabled);
      return asker.stack.endsWith(`/${position}`);
    } finally {
      Object.assign(Error, { stackTraceLimit, prepareStackTrace });
    }
  };
}
