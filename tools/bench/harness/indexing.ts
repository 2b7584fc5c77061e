/** Creates and selects items by index, such as clients, keys and servers. */

/** Returns the results of calling `create` with each index from 0 to `count - 1`. */
export function times<Item>(count: number, create: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => create(index));
}

/** Returns a random integer from 0 to `count - 1`. */
export function randomIndex(count: number): number {
  return Math.floor(Math.random() * count);
}

/** Returns the server for the client with the given index, in round-robin order. */
export function roundRobin<Server>(servers: readonly Server[], client: number): Server {
  const server = servers[client % servers.length];
  if (server === undefined) throw new Error('the list of servers is empty');
  return server;
}
