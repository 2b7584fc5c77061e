/** Specifies the backup from which to restore. It is transmitted as ASCII JSON and parsed by its consumer. */
import { tryParseJson } from '../json.js';
import { validateTargetSpec, type TargetSpec } from './target-spec.js';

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
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(restore).replace(/[^ -~]/g, escaped);
}

/** Parses the output of {@link formatRestoreSpec}. Returns null if the text is invalid. */
export function parseRestoreSpec(text: string): RestoreSpec | null {
  const value = tryParseJson(text);
  if (typeof value !== 'object' || value === null) return null;
  const { target, store, backup, at } = value as Record<string, unknown>;
  const spec = validateTargetSpec(target);
  if (spec === null || typeof store !== 'string' || typeof backup !== 'string') return null;
  const restore = { target: spec, store, backup };
  return typeof at === 'number' ? { ...restore, at } : restore;
}
