// Knip reports import cycles, and unused files, exports and dependencies. Files that are started by path are entries.
export default {
  workspaces: {
    '.': {
      entry: [
        '{node,operator,tools/bench,ui,test}/**/main.ts',
        'node/{unquarantine-main,backup/child,backup/claim-program}.ts',
        'node/storage/{log/log-reader,log/log-writer,table/table-writer}.ts',
        'platform/default-signals.ts',
        'tools/bench/programs/*.ts',
        'tools/scripts/*.mjs',
        'tools/scripts/{release/bundle-cli,test/jest-reporter}.mjs',
        '{tools/bench,charts,test}/**/*.mjs',
        'test/**/*.test.ts',
        'test/system/client/{all-cases,runtimes}.ts',
        'test/{integration/operator/ring-racer,integration/local-store/benchmark,support/shifted-clock}.ts',
        // Scripts import these from dist/.
        'operator/kubernetes/schemas/cluster.ts',
        'tools/monitoring/generated-files.ts',
        'test/support/optional-dependencies.ts',
        'test/system/harness/shared-cluster.ts',
      ],
      project: ['**/*.{ts,tsx,mjs,cjs}'],
      // These packages are used through their file paths.
      ignoreDependencies: ['@changesets/config', '@typescript/native', 'jest', 'prettier'],
      ignoreUnresolved: ['./compiled/index.js'],
    },
    cli: { entry: ['main.ts', 'watchdog-program.ts', 'local/{main,restore,test-restore}.ts'] },
    client: { entry: ['src/{index,testing,keyv,express-session}.ts', 'examples/*.ts'] },
  },
  // Tests and benchmarks run system programs, which are not npm packages.
  exclude: ['binaries'],
  rules: { cycles: 'error' },
  ignoreExportsUsedInFile: true,
};
