/** Parses and formats the entries of the `--workers` setting. */
import { SettingError } from '../platform/configuration/setting.js';
import type { ExpectedWorker } from './ports.js';

const form = 'ID@HOST:PEERPORT:CLIENTPORT[/ZONE]';

const item =
  /^([\w.-]{1,128})@(?:\[([\da-fA-F:.]+)\]|([\w.-]{1,255})):(\d{1,5}):(\d{1,5})(?:\/([\w.-]{1,128}))?$/;

/**
 * Parses an entry such as `worker-1@127.0.0.1:7501:7401/zone-a` or `worker-1@[::1]:7501:7401`. Workers with
 * the same host count as one node.
 *
 * @throws SettingError if the entry is malformed or a port is out of range.
 */
export function parseWorkerListEntry(text: string): ExpectedWorker {
  const parts = item.exec(text);
  if (parts === null) throw new SettingError(`must contain items of the form ${form}, not '${text}'`);
  const [, id = '', address, name = '', peerPort, clientPort, zone = ''] = parts;
  const host = address ?? name;
  const worker = { id, host, peerPort: Number(peerPort), clientPort: Number(clientPort), zone };
  if (Math.max(worker.peerPort, worker.clientPort) > 65_535) {
    throw new SettingError(`must contain ports up to 65535, not '${text}'`);
  }
  return { ...worker, node: host, ready: null, desiredState: 'stay' };
}
