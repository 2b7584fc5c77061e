/** Tests configuration parsing: the precedence of sources and the error messages. */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { parseCommandLine } from '../../../platform/configuration/command-line.js';
import { readConfiguration } from '../../../platform/configuration/configuration.js';
import { limitSettings, limitsFromSettings } from '../../../platform/configuration/limit-settings.js';
import {
  enumSetting,
  booleanSetting,
  integerSetting,
  listSetting,
  stringSetting,
} from '../../../platform/configuration/setting.js';

const settings = {
  ...limitSettings,
  port: integerSetting({ description: 'port', default: 7400, range: { min: 1, max: 65_535 } }),
  restart: booleanSetting({ description: 'restart', default: true }),
  verbose: booleanSetting({ description: 'more', default: false }),
  format: enumSetting({ description: 'format', default: 'json', choices: ['json', 'pretty'] }),
  zone: stringSetting({ description: 'zone', default: null, placeholder: 'ZONE' }),
  peers: listSetting({ description: 'peers', placeholder: 'A,B', parseItem: (item) => item.toUpperCase() }),
};
const program = { name: 'tried', description: 'A program.' };

function read(
  commandArguments: string[],
  environment: Record<string, string> = {},
  files: Record<string, string> = {},
) {
  const readFile = (path: string) => {
    const found = files[path];
    if (found === undefined) throw new Error('ENOENT: no such file');
    return found;
  };
  return readConfiguration(program, settings, { commandArguments, environment, readFile });
}

function valuesOf(...input: Parameters<typeof read>) {
  const outcome = read(...input);
  if (outcome.type !== 'values') throw new Error(JSON.stringify(outcome));
  return outcome.values;
}

function problemsOf(...input: Parameters<typeof read>): string[] {
  const outcome = read(...input);
  return outcome.type === 'wrong' ? outcome.problems : [];
}

describe('readConfiguration', () => {
  it('prefers flags, then environment variables, then the config file, then defaults', () => {
    const files = { 'a.yaml': 'port: 1\nformat: pretty\nheartbeatInterval: 300ms\nreadLeaseDuration: 900\n' };
    const environment = { KVORUM_PORT: '2', KVORUM_HEARTBEAT_INTERVAL: '350ms', KVORUM_CONFIG: 'a.yaml' };
    const values = valuesOf(['--port', '3'], environment, files);
    expect(values.port).toBe(3);
    expect(values.heartbeatIntervalMs).toBe(350);
    expect(values.format).toBe('pretty');
    expect(values.readLeaseDurationMs).toBe(900);
    expect(values.heartbeatTimeoutMs).toBe(defaultLimits.heartbeatTimeoutMs);
    const other = valuesOf(['--config', 'b.json'], environment, { ...files, 'b.json': '{"zone":"z1"}' });
    expect(other.zone).toBe('z1');
    expect(other.format).toBe('json');
  });

  it('accepts a duration flag with or without the -ms suffix', () => {
    expect(limitsFromSettings(valuesOf([])).limits).toEqual(defaultLimits);
    for (const name of ['--replacement-delay', '--replacement-delay-ms']) {
      expect(valuesOf([name, '7s']).replacementDelayMs).toBe(7_000);
    }
    expect(valuesOf([], { KVORUM_REPLACEMENT_DELAY_MS: '9000' }).replacementDelayMs).toBe(9_000);
    expect(valuesOf(['--max-value-bytes', '2MiB']).maxValueBytes).toBe(2 * 1024 * 1024);
    expect(valuesOf(['--config', 'c'], {}, { c: 'replacementDelayMs: 8000' }).replacementDelayMs).toBe(8_000);
  });

  it('derives the sizes of buffers and caches from the memory limit', () => {
    expect(limitsFromSettings(valuesOf(['--memory-limit', '512MiB']))).toMatchObject({
      limits: { maxApplyLagBytes: 32 * 1024 * 1024, rowCacheSize: 8 * 1024 * 1024 },
      problems: [],
    });
  });

  it('rejects limits that are dangerously low', () => {
    expect(
      problemsOf(['--probe-timeout', '1ms', '--write-pause-timeout', '0', '--disk-reserve-bytes', '1KiB']),
    ).toEqual([
      `--probe-timeout must be at least 50ms, not '1ms'`,
      `--write-pause-timeout must be at least 100ms, not '0'`,
      `--disk-reserve-bytes must be at least 16MiB, not '1KiB'`,
    ]);
    const togetherWrong = [
      ['--read-lease-duration', '30s', '--fence-timeout', '40s', '--request-deadline', '50s'],
      ['--tick-interval', '1s'],
      ['--idempotency-min-ttl', '1s'],
      ['--request-deadline', '2m'],
    ].map((given) => limitsFromSettings(valuesOf(given)).problems);
    expect(togetherWrong).toEqual([
      [expect.stringContaining('readLeaseMarginMs must be at least 1% of readLeaseDurationMs')],
      ['tickIntervalMs must be at most readLeaseRenewIntervalMs'],
      [expect.stringContaining('must be at least requestDeadlineMs')],
      [expect.stringContaining('must be at least requestDeadlineMs')],
    ]);
  });

  it('enforces a minimum for every limit and accepts very large values', () => {
    for (const [key, setting] of Object.entries(limitSettings)) {
      expect(() => setting.parse('0')).toThrow('must be at least');
      const highest = setting.parse(String(Number.MAX_SAFE_INTEGER).slice(0, 12));
      expect([key, highest]).toEqual([key, expect.any(Number)]);
    }
  });

  it('reports limits that are inconsistent with each other', () => {
    const { problems } = limitsFromSettings(
      valuesOf(['--heartbeat-interval', '2s', '--read-lease-duration', '100ms']),
    );
    expect(problems).toContain('heartbeatTimeoutMs must be at least twice heartbeatIntervalMs');
    expect(problems).toContain('readLeaseRenewIntervalMs must be at most half of readLeaseDurationMs');
  });

  it('parses boolean flags and lists', () => {
    expect(valuesOf([]).restart).toBe(true);
    expect(valuesOf(['--no-restart']).restart).toBe(false);
    expect(valuesOf(['--restart'], { KVORUM_RESTART: 'false' }).restart).toBe(true);
    expect(valuesOf([], { KVORUM_RESTART: '0' }).restart).toBe(false);
    expect(valuesOf(['--verbose']).verbose).toBe(true);
    expect(valuesOf(['--no-verbose'], { KVORUM_VERBOSE: 'true' }).verbose).toBe(false);
    expect(valuesOf(['--peers', 'a, b']).peers).toEqual(['A', 'B']);
    expect(valuesOf(['--config', 'c'], {}, { c: 'peers: [x, y]' }).peers).toEqual(['X', 'Y']);
  });

  it('rejects an empty list, as an unset shell variable produces', () => {
    expect(problemsOf(['--peers', ''])).toEqual(['--peers must not be empty']);
    expect(problemsOf([], { KVORUM_PEERS: '' })).toEqual(['KVORUM_PEERS must not be empty']);
  });

  it('reports all errors together, with their sources', () => {
    const files = { 'a.yaml': 'port: many\nnonsense: 1\nzone: {a: 1}\napplyDelay: 1\napplyDelayMs: 2\n' };
    const environment = { KVORUM_FORMAT: 'xml', KVORUM_HEARTBEAT_INTERVAL: 'soon' };
    expect(problemsOf(['--config', 'a.yaml', '--max-failed-probes', '1.5'], environment, files)).toEqual([
      'a.yaml: nonsense is not a known setting',
      'a.yaml: zone must be a scalar or a list of scalars',
      'a.yaml: applyDelay and a.yaml: applyDelayMs are the same setting; specify only one',
      `KVORUM_HEARTBEAT_INTERVAL must be a duration such as 500ms, 10s, 2m or a number of ms, not 'soon'`,
      `--max-failed-probes must be an integer, not '1.5'`,
      `a.yaml: port must be an integer, not 'many'`,
      `KVORUM_FORMAT must be one of json, pretty, not 'xml'`,
    ]);
  });

  it('rejects unknown options and out-of-range values', () => {
    expect(problemsOf(['--prot', '1'])).toEqual([expect.stringMatching(/unknown option '--prot'.*--port/s)]);
    expect(problemsOf(['stray'])).toEqual([expect.stringContaining('too many arguments')]);
    expect(problemsOf(['--port'])).toEqual([expect.stringContaining('argument missing')]);
    expect(problemsOf(['--port', '70000'])).toEqual([
      `--port must be at least 1 and at most 65535, not '70000'`,
    ]);
    expect(problemsOf(['--read-lease-duration', '1s', '--read-lease-duration-ms', '2'])).toEqual([
      '--read-lease-duration and --read-lease-duration-ms are the same setting; specify only one',
    ]);
    expect(problemsOf(['--config', 'gone'])).toEqual([
      'config file gone cannot be read: ENOENT: no such file',
    ]);
    expect(problemsOf(['--config', 'l'], {}, { l: '[1, 2]' })).toEqual([
      'config file l must contain a mapping of setting names to values',
    ]);
    expect(problemsOf(['--config', 'l'], {}, { l: 'a: [' })[0]).toContain('cannot be read');
  });

  it('warns about unknown environment variables', () => {
    const outcome = read([], { KVORUM_PROT: '1', OTHER: '2' });
    expect(outcome).toMatchObject({ warnings: ['KVORUM_PROT is not a known setting'] });
  });

  it.each(['KVORUM_ACCESS', 'KVORUM_WAIT_FOR_ACCESS', 'KVORUM_LOCAL_DOOR', 'KVORUM_BACKUP_ENCRYPT_TO'])(
    'rejects the unknown variable %s instead of running without the intended protection',
    (name) => {
      expect(problemsOf([], { [name]: 'x' })).toEqual([`${name} is not a known setting`]);
    },
  );

  it('generates help text', () => {
    const outcome = read(['--help']);
    if (outcome.type !== 'help') throw new Error('no help');
    expect(outcome.text).toContain('--no-restart');
    expect(outcome.text).toContain('--replacement-delay <TIME>');
    expect(outcome.text).toContain('default: 60s');
    expect(outcome.text).not.toContain('--replacement-delay-ms');
  });

  it.each(['--help', '--help-all'])('accepts an internal setting that %s omits', (option) => {
    expect(read([option])).toEqual({ type: 'help', text: expect.not.stringContaining('--fence-timeout') });
    expect(valuesOf(['--fence-timeout', '2s']).fenceTimeoutMs).toBe(2_000);
  });

  it('shows common settings for --help and all settings for --help-all', () => {
    const program = { name: 'kvorum', description: '', commonOptions: ['port'], version: '1.2.3' };
    const textOf = (option: string) => {
      const response = parseCommandLine(program, settings, [option]);
      return response.type === 'help' ? response.text : '';
    };
    expect(textOf('--help')).toContain('--port <N>');
    expect(textOf('--help')).not.toContain('--no-restart');
    expect(textOf('--help-all')).toContain('--no-restart');
    expect(textOf('--version')).toBe('1.2.3\n');
  });
});
