/** Status schema of the KvorumAccess resource. Workers parse its spec too, so that is in `platform/access`. */
import { z } from 'zod';
import { conditions, count } from './fields.js';

export const accessObjectStatus = z
  .object({
    observedGeneration: count,
    enforcedBy: z.string().describe('Workers that enforce this object, out of all workers.'),
    conditions,
  })
  .partial();
