/** Checks that in-flight requests stay in arrival order, regardless of the order of removal. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import {
  createReadRequest,
  InFlightRequests,
  type Request,
} from '../../../node/cluster/coordinator/request.js';

function requestNumber(deadline: number): Request {
  const operation = { key: new Uint8Array([1]), consistency: 'linearizable', minVersion: null } as const;
  return createReadRequest({ ...operation, headOnly: false }, deadline, () => undefined);
}

function listed(requests: InFlightRequests): number[] {
  const found: number[] = [];
  for (let next = requests.first; next !== null; next = next.next) found.push(next.deadline);
  return found;
}

describe('InFlightRequests', () => {
  it('lists the remaining requests in insertion order', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat({ max: 12 }), { maxLength: 60 }), (steps) => {
        const requests = new InFlightRequests();
        const held: Request[] = [];
        steps.forEach((step, number) => {
          // Delete the request at index `step`, or add a new one if that index is out of range.
          const [gone] = step < held.length ? held.splice(step, 1) : [];
          if (gone !== undefined) {
            requests.delete(gone);
          } else {
            const added = requestNumber(number);
            held.push(added);
            requests.add(added);
          }
          expect(listed(requests)).toEqual(held.map(({ deadline }) => deadline));
          expect(requests.size).toBe(held.length);
        });
      }),
    );
  });
});
