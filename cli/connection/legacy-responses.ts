/**
 * Parses status and backup responses, including those in the format of release 0.2.0. Servers may run that
 * release during an upgrade or after a rollback.
 */

/** Maps the response field names of release 0.2.0 to their current names. */
const fieldNames = new Map([
  ['seenBy', 'reportedBy'],
  ['awaited', 'waitingFor'],
  ['fewCopies', 'lowReplicationFactor'],
  ['text', 'message'],
  ['endedAtMs', 'completedAtMs'],
  ['markMs', 'recoveryPointMs'],
  ['archived', 'partitionsCompleted'],
]);

/**
 * Maps the response field values of release 0.2.0 to their current values. Each key has the form
 * `field=oldValue`, where `field` is the field's current name.
 */
const values = new Map<string, string | null>([
  ['waitingFor=nothing', null],
  ['state=up', 'ready'],
  ['state=lost', 'unreachable'],
  ['phase=Checking', 'Verifying'],
  ['phase=Good', 'Completed'],
]);

/**
 * Parses a JSON response, and replaces field names and values of release 0.2.0 with the current ones. Only
 * the fields that the CLI uses are translated. Throws `SyntaxError` if `text` is not JSON.
 */
export function parseJsonWithLegacyNames(text: string): unknown {
  return JSON.parse(text, (_name, parsed: unknown) => {
    if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) return parsed;
    const fields = Object.entries(parsed).map(([former, value]: [string, unknown]) => {
      // Only `/v1/explain` has renamed `safe`.
      const name =
        former === 'safe' && 'voters' in parsed ? 'toleratesReplicaLoss' : (fieldNames.get(former) ?? former);
      const current = typeof value === 'string' ? values.get(`${name}=${value}`) : undefined;
      return [name, current === undefined ? value : current] as const;
    });
    return Object.fromEntries(fields);
  });
}
