/** Returns the log fields for an unexpected exception that a reconciliation loop survives. */
export function errorFields(error: unknown): Record<string, string> {
  return { error: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}
