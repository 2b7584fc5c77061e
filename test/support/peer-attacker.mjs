// Simulates an attacker who can reach the peer ports and knows the cluster ID, the ring and the store IDs,
// but not the cluster key.
//
//   node peer-attacker.mjs CLUSTER_ID CLIENT_URL HOST:PORT…     (peer ports in the order of the workers' names)
//
// Run it in a directory that contains dist/. Without peer authentication, the attacks would erase the data,
// quarantine local stores or block all writes. If KVORUM_CLUSTER_KEY_FILE is set, it uses only that key. The
// last line of output is JSON with the number of attacks and the number of bytes received in response.
import { connect } from 'node:net';
import { pathToFileURL } from 'node:url';

const part = (file) => import(pathToFileURL(`${process.cwd()}/dist/${file}`).href);
const { helloCodec, peerFrameCodec } = await part('core/protocol/messages/peer-message.js');
const { controlRequestFrameCodec } = await part('core/protocol/messages/control-message.js');
const { localProtocolVersions } = await part('core/protocol/model/negotiation.js');
const { encode } = await part('core/protocol/wire/wire.js');
const { encodeRing } = await part('core/protocol/wire/ring-codec.js');
const { dial } = await part('platform/stream/transport.js');
const { preamble } = await part('platform/stream/frame-parser.js');
const { FileBackedClusterKeys } = await part('platform/stream/key-file.js');

const [clusterId, url, ...ports] = process.argv.slice(2);
const ring = await (await fetch(`${url}/v1/ring`)).json();
const stores = Object.keys(ring.members).sort().map(storeOf);

const self = {
  protocolVersions: localProtocolVersions,
  capabilities: [],
  deploymentId: '',
  clusterId,
  id: 'a',
  storeId: 's',
  bootCount: 1,
  bootId: 'r',
  pid: 0,
  seen: null,
};
const partitions = ring.partitions.map((_, index) => index);
const fence = {
  type: 'fence',
  requestId: 1,
  ringVersion: 2 ** 40,
  epoch: Number.MAX_SAFE_INTEGER,
  partitions,
};
const attacksOn = (storeId) => [
  {
    hello: { ...self, role: 'worker' },
    payload: encode(peerFrameCodec, [{ type: 'ring', payload: forged() }]),
  },
  { hello: { ...self, role: 'worker', seen: { storeId, bootCount: 1_000, bootId: 'z' } } },
  { hello: { ...self, role: 'controller' }, payload: encode(controlRequestFrameCodec, [fence]) },
  { hello: { ...self, role: 'controller', clusterId: 'whose?' } },
];

const { KVORUM_CLUSTER_KEY_FILE: keyFile } = process.env;
const guessed = { identity: 'guessed', secret: Buffer.alloc(32, 7) };
const keys = keyFile === undefined ? [null, guessed] : [new FileBackedClusterKeys(keyFile).all[0]];
let attempts = 0;
let receivedBytes = 0;
for (const [index, address] of ports.entries()) {
  const [host, port] = address.split(':');
  const where = { host, port: Number(port) };
  for (const { hello, payload } of attacksOn(stores[index])) {
    for (const key of keys) await visit(key === null ? connect(where) : dial(where, key), hello, payload);
  }
}
console.log(JSON.stringify({ attempts, receivedBytes }));

function storeOf(worker) {
  return ring.partitions.flatMap(({ voters }) => voters).find(({ id }) => id === worker).storeId;
}

/** Returns a forged ring that assigns all partitions to nonexistent workers in a higher epoch. */
function forged() {
  const epoch = ring.epochCounter + 1_000;
  const voters = ['x', 'y', 'z'].map((id) => ({ id, storeId: 's' }));
  const primary = { id: 'x', storeId: 's', bootCount: 1 };
  const each = ring.partitions.map(() => ({ epoch, attempt: epoch, primary, voters, learners: [] }));
  return encodeRing({ ...ring, version: ring.version + 1_000, epochCounter: epoch, partitions: each });
}

/** Sends the handshake and the payload in one write, and waits until the worker closes the connection. */
async function visit(socket, hello, payload) {
  socket.on('error', () => undefined).on('data', (chunk) => (receivedBytes += chunk.length));
  const frames = [encode(helloCodec, hello), ...(payload === undefined ? [] : [payload])].map(framed);
  socket.write(Buffer.concat([preamble('stream'), ...frames]));
  // A worker that accepts the connection reads the frames before the end of the stream.
  socket.once('data', () => socket.end());
  await new Promise((resolve) => socket.once('close', resolve).setTimeout(10_000, resolve));
  socket.destroy();
  attempts += 1;
}

function framed(payload) {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(payload.length);
  return Buffer.concat([length, payload]);
}
