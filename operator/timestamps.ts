/** Formats and parses the RFC 3339 timestamps in statuses and messages. */

/** Formats a wall-clock time in whole seconds, such as `2026-01-31T12:00:00Z`. */
export function formatTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Formats a wall-clock time as a Kubernetes MicroTime, such as `2026-01-31T12:00:00.000000Z`. */
export function formatMicroTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace('Z', '000Z');
}

/** Returns the milliseconds since the Unix epoch, or 0 if `text` is missing or malformed. */
export function parseTime(text: string | undefined): number {
  return Date.parse(text ?? '') || 0;
}
