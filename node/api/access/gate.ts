/** Who may ask for what. There is none where everybody may do everything. */
import { KvorumError } from '../../../core/errors.js';
import { verbs } from '../../../core/access/rights.js';
import type { Need, Rights } from '../../../core/access/rights.js';
import type { AccessRule } from '../../../platform/access/access-document.js';
import type { SignedClaims } from '../../../platform/access/signed-tokens.js';
import type { Call } from '../calls.js';
import type { Allowance } from './token-bucket.js';

export interface Identity {
  /** Whom the store takes the client for. */
  subject: string;
  /** Names of the documents that allow something to it. */
  access: readonly string[];
  rules: readonly AccessRule[];
}

/** Where nobody is asked who he is. */
export const everybody: Identity = { subject: 'everybody', access: [], rules: [{ keys: ['*'], verbs }] };

/** Somebody who has shown who he is. */
export interface KnownClient extends Identity {
  rights: Rights;
  /** Of the rules by which it is so. */
  round: number;
  /** Milliseconds since 1970: until then the credential counts. */
  endsAt: number;
  /** Null if nobody has signed anything. */
  signed: SignedClaims | null;
  /** Null: it may ask for as much as it likes. */
  allowance: Allowance | null;
}

/** Whoever comes by the local door and shows no token. */
export const localPerson: Identity = {
  subject: 'somebody whom Kubernetes lets into the pod',
  access: [],
  rules: [{ keys: ['*'], verbs }],
};

/** What one connection said of its client last, and who that is. */
export interface ClientMemory {
  authorization: string | null;
  client: KnownClient | null;
}

/** What a request says of its client. */
export interface Visit {
  /** The field of that name; null if there is none. */
  authorization: string | null;
  /** It came by the local door: Kubernetes has checked who may do that. */
  isLocal?: boolean;
  /** '' if it has no name. */
  requestId: string;
  /** Of the other end of the connection. */
  address: string;
  /** The gate's own: the same client comes again and again. */
  memory?: ClientMemory;
  /**
   * Set by {@link Gate.check}: the client that this request is charged and attributed to, even if its token
   * expires or is revoked before the request completes.
   */
  client?: KnownClient | null;
}

export interface Gate {
  /** Nobody is asked who he is. */
  readonly isOpen: boolean;
  /**
   * Authenticates and authorizes a request. Charges nothing, so it may be called repeatedly.
   *
   * @throws KvorumError unless the client may access everything that the request changes or reveals.
   */
  check(visit: Visit, call: Call): void;
  /** Returns whether a client that passed {@link check} has another permission. Records nothing. */
  permits(visit: Visit, need: Need): boolean;
  /**
   * Charges one request to the client's rate limit. Call once per request, after {@link check}.
   *
   * @throws KvorumError `limit-reached` if the limit is exhausted.
   */
  admit(visit: Visit): void;
  /**
   * Charges the request body. Call once per request, immediately before performing it.
   *
   * @throws KvorumError `limit-reached` if the byte limit is exhausted, or `overloaded` if the request is a
   * write that the audit log has no capacity to record.
   */
  start(visit: Visit, call: Call, bodyBytes: number): void;
  /** Charges part of a streamed request body. */
  charge(visit: Visit, bytes: number): void;
  /** Returns how many milliseconds a streamed write must wait before it reads more; 0 if it may continue. */
  delayMs(visit: Visit): number;
  /**
   * Audits a completed request and charges its response body. Call whether or not the client is connected.
   *
   * @param status - The HTTP status; undefined if there is none, as for a row of an import.
   */
  answered(visit: Visit, call: Call, status: number | undefined, responseBytes?: number): void;
  /** `address`: of the client. Throws `KvorumError` if nobody is known by that. */
  identify(authorization: string | null, address: string): Identity;
  /** Once it is known what a token is worth that has not been seen before. Never rejects. */
  proved(authorization: string | null, address: string): Promise<void>;
  /** Calls whenever somebody may have more rights or fewer. */
  onChange(changed: () => void): void;
}

/** A signature has to be checked first, which takes a moment: the same question then has an answer. */
export class NotProvedYet extends KvorumError {
  constructor(readonly proof: Promise<void>) {
    super('unauthenticated', 'Nothing was applied. Your token has not been checked yet: ask again.');
  }
}
