/** Bulk-loads keys at maximum speed, using batches of several hundred writes. */
import { HttpConnection } from '../wire/http-connection.js';

export interface Filling {
  keys: number;
  valueBytes: number;
  /** Common prefix of all keys. */
  prefix: string;
}

const fillers = 8;
const fillRows = 500;
const fillAttempts = 50;

/** Writes the keys over concurrent connections distributed across the workers at `urls`. */
export async function fillByBatches(urls: readonly URL[], filling: Filling): Promise<void> {
  const { keys, valueBytes, prefix } = filling;
  const startedAt = performance.now();
  const value = 'v'.repeat(valueBytes);
  let next = 0;
  const filler = async (client: number) => {
    const url = urls[client % urls.length];
    if (url === undefined) throw new Error('no workers');
    const connection = await HttpConnection.open(url);
    while (next < keys) {
      const from = next;
      next += fillRows;
      const rows = Array.from({ length: Math.min(fillRows, keys - from) }, (_, index) => {
        return `{"op":"put","key":"${prefix}${String(from + index).padStart(19, '0')}","value":"${value}"}`;
      });
      await putStubbornly(connection, Buffer.from(`[${rows.join()}]`));
    }
    connection.close();
  };
  await Promise.all(Array.from({ length: fillers }, (_, client) => filler(client)));
  console.log(`${keys} keys written in ${((performance.now() - startedAt) / 1_000).toFixed(0)} s`);
}

async function putStubbornly(connection: HttpConnection, body: Buffer): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const { status } = await connection.request('POST', '/v1/batch', body);
    if (status === 200) return;
    if (attempt === fillAttempts) throw new Error(`a batch was answered ${status}`);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
