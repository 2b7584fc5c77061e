/** Describes the benchmark host, which is needed to interpret the results. */
import { statfsSync } from 'node:fs';
import { cpus, loadavg, release, tmpdir, totalmem } from 'node:os';

/** The major version of Node.js in the container image. */
const imageNodeVersion = 26;
const tmpfsMagic = 0x01021994;

/** Returns one line with the time, hardware, software versions and load average. */
export function describeHost(): string {
  const time = new Date().toISOString().slice(0, 16).replace('T', ' ');
  const hardware = `${cpus().length} cores (${cpus()[0]?.model ?? 'unknown'}), ${Math.round(totalmem() / 2 ** 30)} GiB`;
  return `${time} UTC: ${hardware}, Linux ${release()}, Node.js ${process.version}, load average ${loadavg()[0] ?? 0}.`;
}

/** Returns a warning for each condition of the host that distorts the results. */
export function hostWarnings(): string[] {
  const warnings = [];
  if (statfsSync(tmpdir()).type === tmpfsMagic)
    warnings.push(
      `warning: ${tmpdir()} is on tmpfs, where fsync is free. Set TMPDIR to a directory on disk.`,
    );
  if ((loadavg()[0] ?? 0) > 1) warnings.push('warning: the host is busy. Repeat the run when it is idle.');
  if (!process.version.startsWith(`v${imageNodeVersion}.`))
    warnings.push(
      `warning: the container image uses Node.js ${imageNodeVersion}, so its results will differ.`,
    );
  return warnings;
}
