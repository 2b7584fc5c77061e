/**
 * The audit log of client requests, written asynchronously to standard output as one JSON record per line.
 *
 * If standard output is consumed too slowly, the records of read requests and of rejected requests are
 * dropped and counted. The records of write requests are never dropped. Instead, the worker rejects new write
 * requests until the backlog shrinks.
 */
import { standardOutput } from '../standard-output.js';
import type { AuditLevel } from './auth-mode.js';

export interface AuditRecord {
  /**
   * The authorization decision. `would-deny` means that the request was allowed, but would be rejected if the
   * policy were enforced.
   */
  audit: 'denied' | 'would-deny' | 'allowed';
  /** The name of the authenticated caller. It never contains a token. */
  subject: string;
  verb: string;
  /** The HTTP status of the response. Absent if the record describes a single row of an import. */
  status?: number | undefined;
  requestId?: string | undefined;
  /** The connection's remote address, which is the proxy's if there is one. */
  address: string;
  /** The affected keys: a single `key`, a `prefix`, or a range `from` … `to`. */
  key?: string;
  prefix?: string;
  from?: string;
  to?: string;
}

/**
 * Size of the unwritten backlog, in bytes, above which audit records are dropped. Records of write requests
 * are never dropped.
 */
const dropAboveBytes = 1024 * 1024;
/** Size of the unwritten audit backlog, in bytes, above which new write requests are rejected. */
const maxBacklogBytes = 16 * 1024 * 1024;

export interface AuditOutput {
  /** Bytes that were accepted and are not written yet. */
  readonly backlogBytes: number;
  write(line: string): void;
}

export class AuditLog {
  private dropped = 0;
  /** Total number of records dropped since the process started. */
  droppedTotal = 0;

  constructor(
    /** The current audit level. The access policy can override it. */
    public level: AuditLevel,
    private readonly output: AuditOutput = standardOutput(),
    private readonly wall: () => number = Date.now,
  ) {}

  /**
   * Whether more than 16 MiB of audit records are waiting to be output. If so, client write requests must be
   * rejected, because their audit records may not be dropped.
   */
  get isBacklogged(): boolean {
    return this.output.backlogBytes > maxBacklogBytes;
  }

  /**
   * Appends a record to the audit log. If earlier records were dropped, the next written record reports their
   * number in `droppedLines`.
   */
  append(line: AuditRecord): void {
    const isWrite = line.audit === 'allowed' && (line.verb === 'write' || line.verb === 'delete');
    if (!isWrite && this.output.backlogBytes > dropAboveBytes) {
      this.dropped += 1;
      this.droppedTotal += 1;
      return;
    }
    const time = new Date(this.wall()).toISOString();
    const before = this.dropped === 0 ? {} : { droppedLines: this.dropped };
    this.output.write(`${JSON.stringify({ time, ...line, ...before })}\n`);
    this.dropped = 0;
  }
}
