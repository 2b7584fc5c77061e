/**
 * Limits the memory for the values in the votes that one worker collects, and thereby the data that participants
 * can queue for it. A request of a few kilobytes can otherwise read 8 MiB from each of 127 partitions.
 *
 * An attempt can wait for locks for seconds. It therefore reserves memory only for the votes that it has
 * requested, so that a queue for one key leaves memory for the transactions on other keys.
 */
import { returnedKeys } from '../../operations/registry.js';
import { partResultBytes, type PartResult } from '../../protocol/messages/transaction-message.js';
import type { TransactionPart } from '../../protocol/model/transaction-parts.js';
import { maxResultValueBytes } from '../../protocol/model/transaction.js';
import { smallVoteBytesMax } from './participant.js';

/** Each of these attempts can hold 16 MiB: the rows of its conditions and of its reads, up to the limit. */
const largeAttemptsMax = 3;
const smallVotesBytesMax = 8 * maxResultValueBytes;
/** Attempts of up to this size can use a quarter of the budget that larger ones cannot. */
const smallAttemptBytes = 16 * smallVoteBytesMax;

/** The share of one attempt in the budget. */
export interface VoteReservation {
  readonly allowsLargeVotes: boolean;
  bytes: number;
}

export class VoteMemoryBudget {
  private smallVotesBytes = 0;
  private readonly largeAttempts = new Set<VoteReservation>();

  /** Extends a reservation by the votes of `parts`. Returns false if there is not enough memory. */
  reserve(reservation: VoteReservation, parts: readonly TransactionPart[]): boolean {
    if (reservation.allowsLargeVotes) {
      if (this.largeAttempts.size < largeAttemptsMax) this.largeAttempts.add(reservation);
      return this.largeAttempts.has(reservation);
    }
    const bytes = parts.filter(returnsValues).length * smallVoteBytesMax;
    const share = reservation.bytes + bytes > smallAttemptBytes ? 3 / 4 : 1;
    if (bytes > 0 && this.smallVotesBytes + bytes > share * smallVotesBytesMax) return false;
    this.resize(reservation, bytes);
    return true;
  }

  /** Frees the memory that was reserved for a vote and that it does not use. */
  received(reservation: VoteReservation, part: TransactionPart, result: PartResult): void {
    if (!reservation.allowsLargeVotes && returnsValues(part))
      this.resize(reservation, Math.min(0, partResultBytes(result) - smallVoteBytesMax));
  }

  release(reservation: VoteReservation): void {
    this.largeAttempts.delete(reservation);
    this.resize(reservation, -reservation.bytes);
  }

  private resize(reservation: VoteReservation, deltaBytes: number): void {
    reservation.bytes += deltaBytes;
    this.smallVotesBytes += deltaBytes;
  }
}

function returnsValues({ transaction }: TransactionPart): boolean {
  return returnedKeys(transaction).length > 0;
}
