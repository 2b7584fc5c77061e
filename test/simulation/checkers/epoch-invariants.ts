/** Checks the epochs in the controllers' requests against the allocations and reservations in the ring store. */
import type { ControlRequest } from '../../../core/protocol/messages/control-message.js';
import { hasSameReplicas, type RingRecord } from '../../../core/ring/ring-record.js';
import { present } from '../present.js';
import { fail } from './protocol-invariants.js';

export class EpochInvariants {
  /** Every stored ring that has a reservation. */
  private readonly rings: RingRecord[] = [];
  /** The fence request that used a reserved epoch, by partition and epoch. */
  private readonly users = new Map<string, string>();

  ringSwapped(ring: RingRecord): void {
    if (ring.reservation !== undefined) this.rings.push(ring);
  }

  /** Discards the history, because the ring store has lost it too. */
  reset(): void {
    this.rings.length = 0;
    this.users.clear();
  }

  /** @param isAllocated - Returns whether a compare-and-swap of this controller has allocated an epoch. */
  requestSent(controller: string, request: ControlRequest, isAllocated: (epoch: number) => boolean): void {
    if (request.type !== 'fence' && request.type !== 'lead') return;
    const { epoch, requestId } = request;
    const rings = this.rings.filter(({ reservation }) => {
      const { first, last, owners } = present(reservation);
      return first <= epoch && epoch <= last && owners.includes(controller);
    });
    if (rings.length === 0) {
      // Another controller may own such an epoch and select a different leader in it.
      if (!isAllocated(epoch)) fail(`${controller} used epoch ${epoch}, which it did not allocate`);
    } else if (request.type === 'fence') {
      for (const partition of request.partitions)
        this.fenced(`partition ${partition}, epoch ${epoch}`, `${controller} in request ${requestId}`);
    } else {
      for (const { partition, voters } of request.items) {
        const bases = rings.map(({ partitions }) => present(partitions[partition]));
        if (
          !bases.some(
            (base) => base.epoch > 0 && base.attempt === base.epoch && hasSameReplicas(base.voters, voters),
          )
        )
          fail(
            `partition ${partition}: no ring has both the reserved epoch ${epoch} and these settled voters`,
          );
      }
    }
  }

  private fenced(name: string, user: string): void {
    const earlier = this.users.get(name) ?? user;
    if (earlier !== user) fail(`${name}: used by ${earlier} and by ${user}`);
    this.users.set(name, user);
  }
}
