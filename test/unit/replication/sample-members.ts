/** The ring members that replication unit tests use. */
import type { ReplicaIdentity, RingMember } from '../../../core/ring/ring-record.js';

export const voters: ReplicaIdentity[] = ['a', 'b', 'c'].map((id) => ({ id, storeId: `store-${id}` }));

export function memberAt(host: string): RingMember {
  return { host, peerPort: 1, clientPort: 2, zone: '', node: '', state: 'active' };
}
