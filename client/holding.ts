/**
 * Computes how long a lock or a job claim is certainly held, and when to renew it.
 */

/** What a machine shows. The steady clock may stand still while it sleeps, and the wall clock may be set. */
export interface Clocks {
  steadyMs: number;
  wallMs: number;
}

export interface Holding {
  ttlMs: number;
  /** When the request was sent that its time counts from at the latest. */
  since: Clocks;
  /** By the steady clock. */
  renewAtMs: number;
}

const renewalsPerTtl = 3;
/** The rest is for clocks that do not run alike, and for timers that come late. */
const heldPart = 0.9;
/** After a renewal that failed. */
const againMs = 250;
const looksPerTtl = 10;
const lookMsMax = 1_000;

/** Returns the time between the moment a holder considers its lock lost and the earliest possible expiry. */
export function safetyMarginMs(ttlMs: number): number {
  return (1 - heldPart) * ttlMs;
}

export function heldSince(since: Clocks, ttlMs: number): Holding {
  return { ttlMs, since, renewAtMs: since.steadyMs + ttlMs / renewalsPerTtl };
}

export function afterFailure(holding: Holding, { steadyMs }: Clocks): Holding {
  return { ...holding, renewAtMs: steadyMs + Math.min(againMs, holding.ttlMs / renewalsPerTtl) };
}

/** 0: another may have it. */
export function leftMs({ ttlMs, since }: Holding, now: Clocks): number {
  const passedMs = Math.max(now.steadyMs - since.steadyMs, now.wallMs - since.wallMs);
  return Math.max(0, heldPart * ttlMs - passedMs);
}

/** So often it has to be looked how much is left: no timer notices that the machine has slept. */
export function lookEveryMs(ttlMs: number): number {
  return Math.min(lookMsMax, ttlMs / looksPerTtl);
}

/** 0: another may have it. */
export function untilLookMs(holding: Holding, now: Clocks): number {
  return Math.min(lookEveryMs(holding.ttlMs), leftMs(holding, now));
}
