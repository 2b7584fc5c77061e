/**
 * Tests that no argument or option is ignored. The calls are generated from the type declarations of the package's
 * exports, so a new function or option is covered automatically.
 *
 * @level gate
 */
import path from 'node:path';
import { expect, it } from '@jest/globals';
import * as client from '@kvorum/client';
import * as sessionModule from '@kvorum/client/express-session';
import * as keyvModule from '@kvorum/client/keyv';
import * as testing from '@kvorum/client/testing';
import session from 'express-session';
import ts from 'typescript';
import { readRepositoryFile, repositoryRoot } from '../../support/code-blocks.js';

const entryPoints = Object.keys(
  (JSON.parse(readRepositoryFile('client/package.json')) as { exports: object }).exports,
).map((name) => path.join(repositoryRoot, 'client/src', `${name === '.' ? 'index' : name}.ts`));
const program = ts.createProgram(entryPoints, {
  module: ts.ModuleKind.NodeNext,
  lib: ['lib.es2023.d.ts'],
  types: [],
});
const checker = program.getTypeChecker();

const requests: string[] = [];
const kv = client.connect('http://store', {
  timeoutMs: 100,
  fetch: (url) => Promise.reject(new Error(String(requests.push(url)))),
});

/** Returns an instance of each interface that has methods. */
const receivers: Record<string, () => object> = {
  Collection: () => kv,
  Lease: () => client.lease(kv),
  Transaction: () => client.transaction(kv, (t) => t),
};
const modules = () => ({ ...client, ...sessionModule, ...keyvModule, ...testing });

function describeCallable(symbol: ts.Symbol, owner = '') {
  const type = checker.getTypeOfSymbol(symbol);
  const signature = [...type.getCallSignatures(), ...type.getConstructSignatures()].at(-1);
  if (signature === undefined || symbol.name.endsWith('Error')) return [];
  const last = signature.parameters.find(({ name }) => /options$/i.test(name));
  const options =
    last &&
    checker
      .getTypeOfSymbol(last)
      .getNonNullableType()
      .getProperties()
      .map(({ name }) => name);
  return [{ owner, name: symbol.name, parameters: signature.parameters.map(({ name }) => name), options }];
}

const callables = program
  .getSourceFiles()
  .flatMap((file) => (entryPoints.includes(file.fileName) ? (checker.getSymbolAtLocation(file) ?? []) : []))
  .flatMap((module) => checker.getExportsOfModule(module))
  .map((symbol) => ((symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol)))
  .flatMap((symbol) =>
    symbol.name in receivers
      ? checker
          .getDeclaredTypeOfSymbol(symbol)
          .getProperties()
          .flatMap((method) => describeCallable(method, symbol.name))
      : describeCallable(symbol),
  );
const allOptions = new Set([
  'ifNoneMatch',
  'toString',
  'method',
  ...callables.flatMap(({ options = [] }) => options),
]);

/** A valid argument by parameter name. Optional parameters are left undefined. */
const samples: Record<string, unknown> = {
  ...{
    collection: kv,
    key: 'k',
    prefix: 'p',
    queue: '{q}/',
    value: 'v',
    version: '1-1',
    seconds: 1,
    session,
  },
  ...{
    keys: ['k'],
    operations: [],
    source: [],
    job: { key: 'k', version: '1-1' },
    work: String,
    change: String,
    handler: String,
  },
};
const wrong = Symbol('wrong');

it('finds the declaration of every exported function', () => {
  const exported = Object.entries(modules()).filter(
    ([name, one]) => typeof one === 'function' && !name.endsWith('Error'),
  );
  expect(new Set(callables.map(({ owner, name }) => (owner === '' ? name : owner)))).toEqual(
    new Set([...exported.map(([name]) => name), ...Object.keys(receivers)]),
  );
});

it.each(callables)(
  '$owner $name rejects what it does not declare',
  async ({ owner, name, parameters, options }) => {
    const receiver = await Promise.resolve((receivers[owner] ?? modules)());
    const target = Reflect.get(receiver, name) as () => unknown;
    const callWith = async (at: number, argument: unknown) => {
      const given = Object.assign(
        parameters.map((parameter) => samples[parameter]),
        { [at]: argument },
      );
      const result: unknown = await (/^[A-Z]/.test(name)
        ? Reflect.construct(target, given)
        : Reflect.apply(target, receiver, given));
      await (result as Partial<AsyncIterator<unknown>> | undefined)?.next?.();
    };
    await expect(callWith(parameters.length, {})).rejects.toThrow('Nothing was applied: unexpected argument');
    // Values are validated by the codec.
    for (const parameter of parameters.filter((each) => each !== 'value'))
      await expect(callWith(parameters.indexOf(parameter), wrong)).rejects.toThrow(
        `${parameter.replace('callO', 'o')} must be`,
      );
    for (const argument of options ? ['text', 5, null, [], new AbortController().signal] : [])
      await expect(callWith(parameters.length - 1, argument)).rejects.toThrow('options must be an object');
    for (const option of options ? allOptions : []) {
      const problem = options?.includes(option) === true ? `${option} must be` : `unknown option "${option}"`;
      await expect(callWith(parameters.length - 1, { [option]: wrong })).rejects.toThrow(problem);
    }
    expect(requests).toEqual([]);
  },
);

it.each<() => Promise<unknown>>([
  () => kv.get('k', { version: '1-1', consistency: 'eventual' }),
  () => client.claim(kv, '{q}/', { waitMs: 60_000 }),
  () => client.batch(kv, [{ op: 'delete', key: 'k', ...{ dryRun: true } }]),
  () => client.transaction(kv, String, { idempotencyKey: '' }),
])('rejects an option that it cannot honor (%#)', async (call) => {
  await expect(call()).rejects.toThrow(client.InvalidRequestError);
});
