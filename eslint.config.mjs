// ESLint configuration: type-checked rules for the source, directory layering, and size limits for files and functions.
import eslint from '@eslint/js';
import { defineConfig } from 'eslint/config';
import { createNodeResolver, importX } from 'eslint-plugin-import-x';
import typescriptEslint from 'typescript-eslint';
import { layeringPlugin } from './tools/scripts/lint/layering.mjs';

const lineLimits = {
  'max-lines': ['error', { max: 400, skipComments: true, skipBlankLines: true }],
  'max-lines-per-function': ['error', { max: 70, IIFEs: true, skipComments: true, skipBlankLines: true }],
};

export default defineConfig(
  { ignores: ['**/dist/', 'node_modules/', 'coverage/', 'docs/', '.kvorum/', 'kvorum-data/'] },
  { linterOptions: { noInlineConfig: true, reportUnusedDisableDirectives: 'error' } },
  eslint.configs.recommended,
  {
    files: ['**/*.{ts,tsx}'],
    extends: [typescriptEslint.configs.strictTypeChecked, typescriptEslint.configs.stylisticTypeChecked],
    plugins: { kvorum: layeringPlugin, 'import-x': importX },
    settings: {
      'import-x/resolver-next': [createNodeResolver({ extensionAlias: { '.js': ['.ts', '.tsx', '.js'] } })],
    },
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      'kvorum/layering': 'error',
      eqeqeq: 'error',
      'no-console': 'error',
      'import-x/no-duplicates': ['error', { 'prefer-inline': true }],
      '@typescript-eslint/consistent-type-imports': ['error', { fixStyle: 'inline-type-imports' }],
      '@typescript-eslint/no-import-type-side-effects': 'error',
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true, requireDefaultForNonUnion: true },
      ],
      // Numbers are routinely interpolated into messages.
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      '@typescript-eslint/no-confusing-void-expression': [
        'error',
        { ignoreArrowShorthand: true, ignoreVoidReturningFunctions: true },
      ],
      // `z.NEVER` ends a failed Zod transform.
      '@typescript-eslint/no-unsafe-never': 'off',
      // A leading underscore marks an intentionally unused name.
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
    },
  },
  { files: ['**/*.{ts,tsx,mjs}'], rules: lineLimits },
  {
    files: ['core/**/*.ts'],
    rules: {
      // Time and randomness must come from events, so that a simulation run can be replayed from its seed.
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'core has no randomness' },
        { object: 'Date', property: 'now', message: 'core has no clock' },
      ],
      'no-restricted-globals': ['error', 'Date', 'performance', 'crypto', 'process', 'setTimeout', 'console'],
    },
  },
  {
    // The service layer and the key restore are independent of the protocol.
    files: ['node/{service,backup/restore}/**/*.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: '(^|/)(rest|http)/|^(express|node:(https?|http2|net|tls))$',
              message: 'HTTP belongs in node/rest, which parses requests and formats results.',
            },
          ],
        },
      ],
    },
  },
  {
    // The backup library loads SQLite, which would slow down every command and is not in the CLI package.
    files: ['cli/**/*.ts'],
    ignores: ['cli/local/**'],
    rules: {
      '@typescript-eslint/no-restricted-imports': [
        'error',
        {
          patterns: [
            { regex: '/backup/', allowTypeImports: true, message: 'Load backup/index.js with import().' },
          ],
        },
      ],
    },
  },
  // Tests need no type annotations, so the rules that require types do not apply to them.
  { files: ['test/**/*.ts'], extends: [typescriptEslint.configs.disableTypeChecked] },
  {
    // A describe block is a list of independent tests, so its length does not hurt readability.
    files: ['test/**/*.test.ts'],
    rules: { 'max-lines-per-function': 'off' },
  },
  {
    // Command-line tools print to the console.
    files: [
      'tools/scripts/**/*.mjs',
      '*.mjs',
      '{cli/local,tools/bench,client/examples,test/simulation}/**/*.ts',
    ],
    rules: { 'no-console': 'off' },
  },
  {
    // Backup keys are X25519 keys, because versions of the `age` tool before 1.3 cannot use post-quantum keys.
    files: ['platform/age-encryption.ts'],
    rules: { '@typescript-eslint/no-deprecated': ['error', { allow: ['generateX25519Identity'] }] },
  },
  // Public functions validate `arguments`. A rest parameter would let surplus arguments pass the type check.
  { files: ['client/src/**/*.ts'], rules: { 'prefer-rest-params': 'off' } },
  // Examples must be short enough to read at a glance and copy.
  { files: ['client/examples/**/*.ts'], rules: { 'max-lines': ['error', { max: 60 }] } },
  {
    // Job and watch failures are logged to the console unless the application provides an error handler.
    files: ['client/src/recipes/consume.ts', 'client/src/operations/watch.ts'],
    rules: { 'no-console': 'off' },
  },
  {
    files: ['**/*.{mjs,cjs}'],
    languageOptions: {
      globals: {
        __filename: 'readonly',
        console: 'readonly',
        process: 'readonly',
        URL: 'readonly',
        setTimeout: 'readonly',
        setInterval: 'readonly',
        clearInterval: 'readonly',
        Buffer: 'readonly',
        fetch: 'readonly',
        AbortSignal: 'readonly',
      },
    },
  },
  {
    // @grafana/schema declares LegendDisplayMode twice, and exports the copy that its panel options do not use.
    files: ['tools/monitoring/dashboards/panel.ts'],
    rules: { '@typescript-eslint/no-unsafe-enum-assignment': 'off' },
  },
  // The type of a thread's replies cannot be inferred, so its owner declares it.
  {
    files: ['node/storage/storage-thread.ts'],
    rules: { '@typescript-eslint/no-unnecessary-type-parameters': 'off' },
  },
  // `struct` compiles codecs from the field names in the source code, never from input.
  { files: ['core/protocol/wire/wire.ts'], rules: { '@typescript-eslint/no-implied-eval': 'off' } },
);
