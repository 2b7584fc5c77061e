// Jest runs the TypeScript sources directly, so `npx jest path/to/x.test.ts` needs no build. `npm test` selects
// the files by their level; see docs/internals/testing.md.
import { availableParallelism } from 'node:os';

/** Packages that ship only ES modules and are therefore transformed. */
const esmPackages = [
  'commander',
  'fast-check',
  'pure-rand',
  'jose',
  'age-encryption',
  '@noble',
  '@scure',
  '@kubernetes',
  'openid-client',
  'oauth4webapi',
  'socks-proxy-agent',
  'agent-base',
  'preact',
  '@preact',
];

const hotGlobals = [
  'Math',
  'Number',
  'Array',
  'Object',
  'String',
  'Map',
  'Set',
  'Uint8Array',
  'JSON',
  'Infinity',
];

export default {
  testMatch: ['<rootDir>/test/**/*.test.ts'],
  modulePathIgnorePatterns: ['<rootDir>/(client/|cli/)?dist/', '<rootDir>/kvorum-data/'],
  transform: { '\\.(tsx?|m?js)$': '<rootDir>/tools/scripts/test/jest-transform.cjs' },
  transformIgnorePatterns: [`/node_modules/(?!(${esmPackages.join('|')})/)`],
  moduleNameMapper: {
    '^@kvorum/client$': '<rootDir>/client/src/index.ts',
    '^@kvorum/client/(.+)$': '<rootDir>/client/src/$1.ts',
  },
  resolver: '<rootDir>/tools/scripts/test/jest-resolver.cjs',
  // Every access to a global variable crosses the sandbox boundary, which dominates CPU-bound tests.
  sandboxInjectedGlobals: hotGlobals,
  setupFiles: ['<rootDir>/test/support/property-seed.ts'],
  globalSetup: '<rootDir>/tools/scripts/test/jest-setup.mjs',
  globalTeardown: '<rootDir>/tools/scripts/test/jest-teardown.mjs',
  maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
  testTimeout: 60_000,
  coverageProvider: 'v8',
  coveragePathIgnorePatterns: ['/node_modules/', '<rootDir>/test/'],
};
