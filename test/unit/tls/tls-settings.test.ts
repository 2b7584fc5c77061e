import { expect, it } from '@jest/globals';
import { readConfiguration } from '../../../platform/configuration/configuration.js';
import {
  effectiveTlsMode,
  validateTlsSettings,
  tlsSettings,
} from '../../../platform/configuration/tls-settings.js';

const files = ['--tls-cert', 'a.crt', '--tls-key', 'a.key'];

/** Parses the arguments and returns the TLS mode or the error message. */
function read(...commandArguments: string[]): string {
  const program = { name: 'test', description: '' };
  const read = readConfiguration(program, tlsSettings, {
    commandArguments,
    environment: {},
    readFile: () => '',
  });
  if (read.type !== 'values') return read.type === 'wrong' ? read.problems.join() : read.text;
  return validateTlsSettings(read.values).join() || effectiveTlsMode(read.values);
}

it.each([
  [[], 'none'],
  [files, 'required'],
  [['--tls', ...files], 'required'],
  [['--tls', 'optional', ...files], 'optional'],
  [['--tls', 'none', ...files], 'none'],
  [['--tls', 'none'], 'none'],
])('the TLS options %j select the mode %s', (commandArguments, mode) => {
  expect(read(...commandArguments)).toBe(mode);
});

it.each([
  [['--tls'], /requires --tls-cert and --tls-key/],
  [files.slice(0, 2), /specified together/],
  [['--tls', 'off'], /must be one of none, optional, required/],
])('the TLS options %j are rejected', (commandArguments, reason) => {
  expect(read(...commandArguments)).toMatch(reason);
});
