/** The requests and outcomes that the reference model and the cluster have in common. */
import type { Content, ReferenceStore } from './reference-store.js';

/** An operation of a batch or a transaction, a condition of a transaction, or a row of an import. */
export interface Row extends Content {
  key: string;
  op?: string;
  ttl?: number | 'keep';
  ifMatch?: string;
  ifNoneMatch?: string;
  ifAbsent?: boolean;
  by?: number;
  min?: number;
  max?: number;
  delay?: number;
  version?: string;
  absent?: boolean;
  exists?: boolean;
  deleted?: boolean;
  expiresAt?: string;
  notBefore?: string;
}

export interface Request {
  operation: OperationName;
  query: Partial<Record<string, string>>;
  /** The values of the conditional headers. */
  ifMatch?: string;
  ifNoneMatch?: string;
  idempotencyKey?: string;
  /** The body of a put or an enqueue. */
  content?: Content;
  /** The body of a batch or an import. */
  rows?: Row[];
  /** The last line of an import. */
  trailer?: { end: true; rows: number };
  transaction?: { if?: Row[]; do?: Row[]; read?: string[] };
}

export const routes = {
  get: 'GET /v1/kv',
  head: 'HEAD /v1/kv',
  put: 'PUT /v1/kv',
  delete: 'DELETE /v1/kv',
  increment: 'POST /v1/kv',
  renew: 'POST /v1/kv',
  enqueue: 'POST /v1/kv',
  release: 'POST /v1/kv',
  claim: 'POST /v1/claim',
  queueStats: 'GET /v1/queue',
  redrive: 'POST /v1/redrive',
  batch: 'POST /v1/batch',
  transaction: 'POST /v1/txn',
  list: 'GET /v1/keys',
  deleteRange: 'DELETE /v1/keys',
  history: 'GET /v1/history',
  export: 'GET /v1/export',
  import: 'PUT /v1/import',
  watch: 'GET /v1/watch',
} as const;

export type OperationName = keyof typeof routes;

/** A response as one object: its status, the fields of its body, and its headers under the same names. */
export type Outcome = { status: number } & Record<string, unknown>;

/** One item per validation rule: the status with which the server rejects a violation, or false. */
export type Violations = (number | false)[];

/** The specification of one operation. */
export interface Operation {
  /** The query parameters that it accepts. */
  parameters: string[];
  /** Whether it accepts `If-Match` and `If-None-Match`. */
  isConditional?: true;
  validate?: (request: Request) => Violations;
  /** Returns the expected outcome of a valid request, and applies it to `store`. */
  apply: (request: Request, store: ReferenceStore) => Outcome;
}

/** The time that a sequence may take, in seconds. Generated durations differ by more than this. */
const toleranceSeconds = 400;

/** Returns a Jest asymmetric matcher for the remainder of a duration, or undefined if there is none. */
export function remainderOf(seconds: number | undefined) {
  if (seconds === undefined) return undefined;
  const asymmetricMatch = (actual: unknown) =>
    typeof actual === 'number' && actual <= seconds + 1 && actual > seconds - toleranceSeconds;
  return { seconds, asymmetricMatch };
}

/** Returns the number of arguments that are not undefined. */
export function countDefined(...values: unknown[]): number {
  return values.filter((value) => value !== undefined).length;
}

export function tagOf(key: string): string | undefined {
  return /\{([^}]+)\}/.exec(key)?.[1];
}

/** Returns the part of a key that determines its partition. */
export function placementOf(key: string): string {
  return tagOf(key) ?? key;
}

/** Returns the keys of a transaction: those of `do`, then of `if`, then of `read`. */
export function keysOf(transaction: Request['transaction'] = {}): string[] {
  const { if: conditions = [], do: writes = [], read: reads = [] } = transaction;
  return [...[...writes, ...conditions].map(({ key }) => key), ...reads];
}

/** Returns the distinct placements of the keys of a transaction. A tagged transaction has exactly one. */
export function placementsOf(transaction: Request['transaction']): Set<string> {
  return new Set(keysOf(transaction).map(placementOf));
}
