/** Per-subject rate limits, which apply to the total across all workers. */
import { AccessDocumentError, fieldsIn, json } from './document-fields.js';

export interface SubjectLimits {
  /** For both limits, Infinity means unlimited. */
  requestsPerSecond: number;
  bytesPerSecond: number;
}

const scales: Record<string, number> = {
  '': 1,
  ...{ k: 1e3, M: 1e6, G: 1e9 },
  ...{ Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30 },
};

/**
 * Parses `spec.limits`. Returns null if it is absent.
 *
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function limitsIn(value: unknown, where: string): SubjectLimits | null {
  if (value === undefined) return null;
  const fields = fieldsIn(value, where, 'spec.limits', ['requestsPerSecond', 'bytesPerSecond']);
  const read = (name: keyof SubjectLimits): number => {
    const given = fields[name];
    if (given === undefined) return Infinity;
    const isText = typeof given === 'string' || typeof given === 'number';
    const [, digits, unit = ''] = /^(\d{1,15})(k|M|G|Ki|Mi|Gi)?$/.exec(isText ? String(given) : '') ?? [];
    const amount = Number(digits) * (scales[unit] ?? 1);
    if (amount >= 1) return amount;
    throw new AccessDocumentError(
      `${where}spec.limits.${name} is no number such as 200 or 50Mi (${json(given)})`,
    );
  };
  return { requestsPerSecond: read('requestsPerSecond'), bytesPerSecond: read('bytesPerSecond') };
}

/** Combines limits by taking the minimum of each. Returns null if all are null. */
export function strictest(all: readonly (SubjectLimits | null)[]): SubjectLimits | null {
  const given = all.filter((limits) => limits !== null);
  if (given.length === 0) return null;
  return {
    requestsPerSecond: Math.min(...given.map(({ requestsPerSecond }) => requestsPerSecond)),
    bytesPerSecond: Math.min(...given.map(({ bytesPerSecond }) => bytesPerSecond)),
  };
}
