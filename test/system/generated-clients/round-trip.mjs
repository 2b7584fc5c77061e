// Writes and reads back values with the generated TypeScript client.
import { Blob } from 'node:buffer';
import { Configuration, DefaultApi } from './compiled/index.js';

const api = new DefaultApi(new Configuration({ basePath: process.env.KVORUM_URL }));
const allBytes = Uint8Array.from({ length: 256 }, (_, index) => index);
const values = { 'typescript a/../b +é': allBytes, 'typescript empty': new Uint8Array(0) };
for (const [key, value] of Object.entries(values)) {
  const receipt = await api.putValue({ key, body: new Blob([value]) });
  const read = new Uint8Array(await (await api.getValue({ key })).arrayBuffer());
  if (receipt.key !== key || read.join() !== value.join()) throw new Error(`${key}: ${read.join()}`);
}
