/**
 * Simulates the host on which a user runs the commands of the backup and restore guides: a working directory,
 * a backup directory, and the clusters that `npm start` has started there.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fetchWithCa } from '../../../cli/connection/custom-ca-fetch.js';
import { parseRestorePointFileName } from '../../../core/backup/target-layout.js';
import { fetchClusterStatus } from '../../../cli/local/status-client.js';
import { readRepositoryFile, repositoryRoot } from '../../support/code-blocks.js';
import { freePorts } from './free-ports.js';
import { runInShell, type ShellResult } from './interactive-shell.js';
import { until } from '../../support/until.js';

export interface HostProfile {
  /** Options of both `npm start` and `npm run restore`. Options in a typed command override them. */
  options: string;
  /** Further options of `npm start`. */
  startOptions: string;
  /** Bearer token of all requests; empty without access control. */
  token: string;
}

/** A description of each key's content type, TTL and value, by key. */
export type Contents = Record<string, string>;

const portsPerCluster = 120;
const waitMs = 240_000;
const { scripts } = JSON.parse(readRepositoryFile('package.json')) as { scripts: Record<string, string> };

/** Returns the command that an npm script runs after its build step. */
function scriptCommand(name: string): string {
  return `"${process.execPath}" "${path.join(repositoryRoot, scripts[name]?.split(' ').at(-1) ?? '')}"`;
}

export class HostCluster {
  constructor(
    readonly port: number,
    /** The CA certificate; null without TLS. */
    readonly ca: string | null,
    private readonly token: string,
  ) {}

  get url(): string {
    return `${this.ca === null ? 'http' : 'https'}://127.0.0.1:${this.port + 1}`;
  }

  /** Sends a request, and retries it on 429 and 503. @throws Error unless the response is successful */
  async request(method: string, target: string, body?: Uint8Array, headers: Record<string, string> = {}) {
    const what = `${method} ${target}`;
    const attempt = async () => {
      const reply = await this.send(method, target, body, headers);
      return [429, 503].includes(reply.status) ? undefined : reply;
    };
    const reply = await until(what, attempt, waitMs);
    if (reply.status >= 300) throw new Error(`${what}: ${reply.status} ${reply.bytes.toString()}`);
    return reply;
  }

  private async send(
    method: string,
    target: string,
    body: Uint8Array | undefined,
    more: Record<string, string>,
  ) {
    const headers = { ...more, ...(this.token === '' ? {} : { Authorization: `Bearer ${this.token}` }) };
    const send = this.ca === null ? fetch : fetchWithCa(this.ca);
    const reply = await send(this.url + target, {
      ...{ method, headers, redirect: 'manual', cache: 'no-store', signal: AbortSignal.timeout(waitMs) },
      ...(body === undefined ? {} : { body: new Uint8Array(body) }),
    } as const);
    const bytes = Buffer.from(await reply.arrayBuffer());
    return { status: reply.status, headers: reply.headers, bytes };
  }

  /** Returns the new version. `query` starts with `&`. */
  async put(key: string, value: string | Buffer, query = ''): Promise<string> {
    const type = { 'Content-Type': typeof value === 'string' ? 'text/plain' : 'image/png' };
    const { headers } = await this.request('PUT', keyTarget(key) + query, Buffer.from(value), type);
    return headers.get('etag')?.replaceAll('"', '') ?? '';
  }

  async delete(...keys: string[]): Promise<void> {
    for (const key of keys) await this.request('DELETE', keyTarget(key));
  }

  /** Reads all keys. */
  async contents(): Promise<Contents> {
    const listing = await this.request('GET', '/v1/keys');
    const { keys } = JSON.parse(listing.bytes.toString()) as { keys: { key: string }[] };
    const contents: Contents = {};
    for (const { key } of keys) {
      const { headers, bytes } = await this.request('GET', `${keyTarget(key)}&includeTtl=true`);
      const lifetime = headers.has('kvorum-expires-in') ? 'expiring' : 'permanent';
      const hash = createHash('sha256').update(bytes).digest('base64');
      contents[key] = `${headers.get('content-type') ?? ''}, ${lifetime}, ${bytes.length} bytes, ${hash}`;
    }
    return contents;
  }
}

function keyTarget(key: string): string {
  return `/v1/kv?key=${encodeURIComponent(key)}`;
}

export class DocumentedHost {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'kvorum-procedures-'));
  /** Replaces `/backups` and `/mnt/backup` in commands. */
  readonly backups = path.join(this.directory, 'backups');
  readonly environment: Record<string, string> = {};
  /** In the order of their start. `npx kvorum` connects to the first. */
  private readonly started: { cluster: HostCluster; launcher: ShellResult }[] = [];

  constructor(private readonly profile: HostProfile) {
    mkdirSync(this.backups);
  }

  /** Runs a command and returns its result, even if it fails. */
  attempt(command: string): ShellResult['ended'] {
    const restore = `${scriptCommand('restore')} ${this.profile.options}`;
    return this.type(`npm() { [ "$1 $2 $3" = "run restore --" ]; shift 3; ${restore} "$@"; }`, command).ended;
  }

  /** Runs a command and returns its stdout. @throws Error unless it exits with 0 */
  async run(command: string): Promise<string> {
    const { code, output, stdout } = await this.attempt(command);
    if (code !== 0) throw new Error(`${command}: exit code ${String(code)}\n${output}`);
    return stdout;
  }

  /** Runs an `npm start` command in the background, and waits until its cluster is usable. */
  async start(command: string): Promise<HostCluster> {
    const port = await freePorts(portsPerCluster);
    const { options, startOptions, token } = this.profile;
    const start = `${scriptCommand('start')} --port ${port} ${options} ${startOptions}`;
    const launcher = this.type(`npm() { shift 2; exec ${start} "$@"; }`, command);
    const dataDir = /--data-dir (\S+)/.exec(command)?.[1] ?? 'kvorum-data';
    const ca = path.join(this.directory, dataDir, 'tls/ca.crt');
    const isOver = async () =>
      launcher.child.exitCode !== null ||
      (await fetchClusterStatus(`http://127.0.0.1:${port}`))?.isAvailable === true;
    try {
      await until(command, async () => await isOver(), waitMs);
    } catch (error) {
      launcher.child.kill('SIGKILL');
      throw error;
    }
    if (launcher.child.exitCode !== null) throw new Error(`${command}: ${(await launcher.ended).output}`);
    const cluster = new HostCluster(port, existsSync(ca) ? ca : null, token);
    this.started.push({ cluster, launcher });
    return cluster;
  }

  /** Returns the paths of the matching files in the backup directory, oldest first. */
  files(pattern: RegExp): string[] {
    const names = readdirSync(this.backups, { recursive: true, encoding: 'utf8' });
    return names
      .filter((name) => pattern.test(name))
      .map((name) => path.join(this.backups, name))
      .sort();
  }

  /** Waits until a backup exists and all acknowledged writes are in the log archive. */
  async archived(names = () => this.files(/./)): Promise<void> {
    const untilFile = (what: string, isTrue: (name: string) => boolean) =>
      until(what, () => names().some(isTrue), waitMs);
    await untilFile('a backup', (name) => name.endsWith('/manifest.json'));
    const nowMs = Date.now();
    await untilFile(
      'a restore point',
      (name) => Date.parse(parseRestorePointFileName(name)?.isoTime ?? '') > nowMs,
    );
  }

  /** Gracefully stops all clusters except the first `kept`. */
  async stopClusters(kept = 0): Promise<void> {
    for (const { launcher } of this.started.splice(kept)) {
      launcher.child.kill('SIGINT');
      await launcher.ended;
    }
  }

  async close(): Promise<void> {
    await this.stopClusters();
    rmSync(this.directory, { recursive: true, force: true });
  }

  private type(npm: string, command: string): ShellResult {
    const cluster = this.started[0]?.cluster;
    const environment = {
      ...{ KVORUM_URL: cluster?.url ?? '', KVORUM_CA: cluster?.ca ?? '', KVORUM_TOKEN: this.profile.token },
      ...this.environment,
    };
    const here = command.replaceAll(/(?<= )(?:\/mnt\/backup|\/backups)\b/g, this.backups);
    return runInShell(
      { shell: 'bash', cwd: this.directory, port: cluster?.port ?? 0, environment },
      `${npm}\n${here}`,
    );
  }
}
