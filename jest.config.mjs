// Jest runs the TypeScript sources directly, so `npx jest path/to/x.test.ts` needs no build. Every test file
// belongs to exactly one project; docs/internals/testing.md describes them.
import { availableParallelism } from 'node:os';

// The patterns are regular expressions that match the beginning of a path under test/.

/** Tests that take too long for the CI gate. */
const slow = [
  '.*\\.slow\\.test',
  'system/(browser|integrations)/',
  'system/cli/(kubernetes|kubernetes-operations|real-cluster|unreachable)\\.test',
  'system/client/(module-formats|real-cluster)\\.test',
  'system/process/(examples|kind-demo|other-languages|pasted-commands)\\.test',
  'system/process/(full-disk|full-disk-start|locked-files|low-replication-factor|quarantine)\\.test',
  'system/process/(access-on-kubernetes|hang-up|ipv6|traces)\\.test',
  'integration/(kubernetes/operator-faults|launcher/launcher)\\.test',
  'unit/(backup/retention-guarantees|kubernetes/fuzz-objects|repository/(layering|release))\\.test',
];
/** Tests that need the whole CPU to meet the timeouts of the product, so no other test may run at the same time. */
const exclusive = ['.*\\.exclusive\\.test'];
const smoke = ['system/process/smoke\\.test'];

/** Tests that start processes, need other programs, or take too long for `npm test`. */
const system = [
  'system/',
  'integration/(bench|chart|launcher)/',
  'integration/api/(client-isolation|connections|noninterference|watch)\\.test',
  'integration/authorization/worker-matrix\\.test',
  // These load the Kubernetes client, whose thousand modules take long to compile on the first run.
  'integration/kubernetes/(api-contract|client-transport|cluster-crd)\\.test',
  'integration/kubernetes/(crd-downgrade|obsolete-ring)\\.test',
  'integration/peers/streams\\.test',
  'simulation/scenarios/',
  'integration/storage/(corruption|full-disk|locked-files|log-store|open-local-store|power-loss)\\.test',
  'integration/storage/(log-shrinking|process-crash|quarantine|real-s3|table-vacuum)\\.test',
  'unit/(bench|repository|monitoring|simulation)/',
  'unit/backup/metadata\\.test',
  'unit/platform/age-encryption\\.test',
];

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

function project(displayName, included, excluded = []) {
  return {
    displayName,
    testMatch: ['<rootDir>/test/**/*.test.ts'],
    testPathIgnorePatterns: [`(?!${included.join('|')})`, ...excluded].map(
      (pattern) => `<rootDir>/test/${pattern}`,
    ),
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
  };
}

export default {
  projects: [
    project('unit', ['(unit|simulation|cluster)/'], [...system, ...slow]),
    project('integration', ['integration/'], [...system, ...slow]),
    project('smoke', smoke),
    project('system', system, [...smoke, ...slow, ...exclusive]),
    project('slow', slow),
    project('exclusive', exclusive),
  ],
  globalSetup: '<rootDir>/tools/scripts/test/jest-setup.mjs',
  globalTeardown: '<rootDir>/tools/scripts/test/jest-teardown.mjs',
  maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
  testTimeout: 60_000,
  coverageProvider: 'v8',
  coveragePathIgnorePatterns: ['/node_modules/', '<rootDir>/test/'],
};
