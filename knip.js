// Knip reports unused files, exports and dependencies. Files that are started by path are listed as entries.
export default {
  workspaces: {
    '.': {
      entry: [
        '{node,operator,launcher,bench,page,test}/**/main.ts',
        'node/{take-back,backup/child,backup/claim-program}.ts',
        'node/storage/{log/log-reader,log/log-writer,table/table-writer}.ts',
        'launcher/{restore,test-restore}.ts',
        'bench/programs/*.ts',
        'examples/*.ts',
        'scripts/*.mjs',
        'scripts/release/bundle-cli.mjs',
        '{bench,charts,test}/**/*.mjs',
        'test/**/*.test.ts',
        'test/client/{all-cases,runtimes}.ts',
        'test/{integration/operator/ring-racer,storage/benchmark,support/shifted-clock}.ts',
        // Scripts import these from dist/.
        'monitoring/monitoring-files.ts',
        'test/support/machine.ts',
      ],
      project: ['**/*.{ts,tsx,mjs,cjs}'],
      // These packages are used through their file paths.
      ignoreDependencies: ['@changesets/config', 'axe-core', 'jest', 'prettier'],
      ignoreUnresolved: ['./compiled/index.js'],
    },
    cli: { entry: ['main.ts', 'watchdog-program.ts'] },
    client: { entry: ['testing.ts'] },
  },
  // Tests and benchmarks run system programs, which are not npm packages.
  exclude: ['binaries'],
  ignoreExportsUsedInFile: true,
};
