/** A real nginx process on the loopback interface. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { until } from './until.js';

export class Nginx {
  private directory = '';
  private child: ChildProcess | undefined;

  /** Stops any running process, starts one with the given `http` block, and waits until `origin` responds. */
  async restart(origin: string, http: string): Promise<void> {
    await this.stop();
    this.directory = mkdtempSync(path.join(tmpdir(), 'kvorum-nginx-'));
    // When nginx is started as root, its workers run as another user.
    chmodSync(this.directory, 0o755);
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (name) => `${name}_temp_path ${name};`,
    );
    const configuration = `daemon off; pid nginx.pid; events {} http { access_log access.log; ${paths.join(' ')} ${http} }`;
    writeFileSync(path.join(this.directory, 'nginx.conf'), configuration);
    this.child = spawn('nginx', ['-p', this.directory, '-c', 'nginx.conf', '-e', 'error.log'], {
      stdio: 'ignore',
    });
    await until('nginx listens', () => fetch(`${origin}/livez`, { redirect: 'manual' }));
  }

  /** Returns the access log of the running process. */
  accessLog(): string {
    return readFileSync(path.join(this.directory, 'access.log'), 'utf8');
  }

  async stop(): Promise<void> {
    if (this.child === undefined) return;
    if (this.child.kill()) await once(this.child, 'exit');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
