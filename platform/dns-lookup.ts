/** The DNS lookup for connections that are retried. It is implemented in the client, which can import nothing. */
export { sharedLookup } from '../client/src/runtime/shared-lookup.js';
