/** Specifies the backup from which to restore. It is transmitted as ASCII JSON and parsed by its consumer. */
import { tryParseJson, isJsonObject } from '../json.js';
import { validateTargetSpec, type TargetSpec } from './target-spec.js';
import { asciiText } from './metadata-encoding.js';

export interface RestoreSpec {
  target: TargetSpec;
  /** ID of the source cluster. It may be '' if the target has backups of only one cluster. */
  store: string;
  /** Backup ID, such as 2026-12-18T03-17-02Z, or '' for the latest complete backup. */
  backup: string;
  /**
   * Point in time to restore, in milliseconds since the Unix epoch. If omitted, the backup named in `backup`
   * is restored as it was taken. If `backup` is '' too, the latest restorable time is used.
   */
  at?: number;
}

/** Serializes the request as JSON, escaping everything except printable ASCII. */
export function formatRestoreSpec(restore: RestoreSpec): string {
  return asciiText(restore, 0);
}

/** Parses the output of {@link formatRestoreSpec}. Returns null if the text is invalid. */
export function parseRestoreSpec(text: string): RestoreSpec | null {
  const value = tryParseJson(text);
  if (!isJsonObject(value)) return null;
  const { target, store, backup, at } = value;
  const spec = validateTargetSpec(target);
  if (spec === null || typeof store !== 'string' || typeof backup !== 'string') return null;
  const restore = { target: spec, store, backup };
  return typeof at === 'number' ? { ...restore, at } : restore;
}
