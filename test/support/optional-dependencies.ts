/**
 * Optional test dependencies beyond Node.js: how to detect and install each. `npm test -- --level` lists the
 * missing ones at startup, and the tests that require them are reported as skipped.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir, networkInterfaces } from 'node:os';
import path from 'node:path';

const chromiumPaths = [
  process.env.KVORUM_CHROMIUM ?? '',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
];

export const chromiumProgram = chromiumPaths.find((place) => place !== '' && existsSync(place)) ?? null;

const givenHelm = process.env.KVORUM_HELM ?? '';
export const helmProgram = givenHelm === '' ? 'helm' : givenHelm;

/** The npm project in which `.ci/install-tools` installs Keyv's test suite. */
export const keyvSuiteDirectory = path.join(
  process.env.KVORUM_TOOLS ?? path.join(homedir(), '.cache/kvorum-tools'),
  'keyv',
);

/** Returns the `unshare` options that create a private mount namespace, or null if that is not permitted. */
export function unshareOptions(): string[] | null {
  const ways = [
    ['--mount', '--propagation', 'private'],
    ['--user', '--map-root-user', '--mount', '--propagation', 'private'],
  ];
  const mount = ['mount', '-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', '/mnt'];
  return ways.find((options) => succeeds('unshare', ...options, '--', ...mount)) ?? null;
}

/** The `unshare` options that run a command as PID 1. */
export const pidNamespaceOptions = ['--user', '--map-root-user', '--pid', '--fork'];

function succeeds(program: string, ...programArguments: string[]): boolean {
  return spawnSync(program, programArguments, { stdio: 'ignore' }).status === 0;
}

const dependencies = {
  age: { isHere: () => succeeds('age', '--version'), from: 'apt-get install age' },
  bash: { isHere: () => succeeds('bash', '--version'), from: 'apt-get install bash' },
  chromium: { isHere: () => chromiumProgram !== null, from: 'apt-get install chromium, or KVORUM_CHROMIUM' },
  consul: { isHere: () => succeeds('consul', 'version'), from: 'micromamba install consul' },
  curl: { isHere: () => succeeds('curl', '--version'), from: 'apt-get install curl' },
  etcd: { isHere: () => succeeds('etcd', '--version'), from: 'apt-get install etcd-server' },
  etcdctl: { isHere: () => succeeds('etcdctl', 'version'), from: 'apt-get install etcd-client' },
  'ext4 loop devices': {
    isHere: () => succeeds('unshare', '--mount', 'losetup', '--find') && succeeds('mkfs.ext4', '-V'),
    from: 'Linux with e2fsprogs, as root with CAP_SYS_ADMIN',
  },
  glua: {
    isHere: () => succeeds('glua', '-v'),
    from: 'go install github.com/yuin/gopher-lua/cmd/glua@latest',
  },
  go: { isHere: () => succeeds('go', 'version'), from: 'https://go.dev/dl, 1.27 or newer' },
  helm: { isHere: () => succeeds(helmProgram, 'version'), from: 'https://helm.sh, or KVORUM_HELM' },
  ipv6: {
    isHere: () =>
      Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1')),
    from: 'enable IPv6 on the loopback interface',
  },
  java: { isHere: () => succeeds('javac', '-version'), from: 'https://adoptium.net, 25 or newer' },
  'keyv test suite': {
    isHere: () => existsSync(path.join(keyvSuiteDirectory, 'node_modules/@keyv/test-suite')),
    from: '.ci/install-tools',
  },
  linux: { isHere: () => process.platform === 'linux', from: 'a machine with Linux' },
  nginx: { isHere: () => succeeds('nginx', '-v'), from: 'apt-get install nginx-light' },
  opentofu: { isHere: () => succeeds('tofu', 'version'), from: 'micromamba install opentofu' },
  'PID namespaces': {
    isHere: () => succeeds('unshare', ...pidNamespaceOptions, 'true'),
    from: 'Linux with unshare and unprivileged user namespaces',
  },
  prometheus: {
    isHere: () => succeeds('prometheus', '--version') && succeeds('promtool', '--version'),
    from: 'apt-get install prometheus',
  },
  python3: { isHere: () => succeeds('python3', '--version'), from: 'apt-get install python3' },
  redis: { isHere: () => succeeds('redis-server', '--version'), from: 'apt-get install redis-server' },
  'small disks': {
    isHere: () => unshareOptions() !== null,
    from: 'Linux with unshare, as root with CAP_SYS_ADMIN or where users may make user namespaces',
  },
  sqlite3: { isHere: () => succeeds('sqlite3', '--version'), from: 'apt-get install sqlite3' },
  strace: { isHere: () => succeeds('strace', '-V'), from: 'apt-get install strace' },
  versitygw: {
    isHere: () => succeeds('versitygw', '--version'),
    from: 'go install github.com/versity/versitygw/cmd/versitygw@latest',
  },
  zsh: { isHere: () => succeeds('zsh', '--version'), from: 'apt-get install zsh' },
} satisfies Record<string, { isHere: () => boolean; from: string }>;

export type Dependency = keyof typeof dependencies;

/** Returns whether the dependency is available on this host. */
export function isAvailable(dependency: Dependency): boolean {
  return dependencies[dependency].isHere();
}

/** Returns the name and an installation hint for each missing dependency. */
export function whatIsMissing(): string[] {
  return Object.entries(dependencies)
    .filter(([, { isHere }]) => !isHere())
    .map(([name, { from }]) => `${name} (${from})`);
}
