/**
 * Encodes the ring configuration as the contents of a ConfigMap. A small one is stored as JSON that is
 * readable with kubectl. A larger one is gzipped, because a ConfigMap is limited to 1 MiB and every update
 * sends all of it.
 */
import { gunzipSync, gzipSync } from 'node:zlib';
import { tryParseJson } from '../../../core/json.js';
import { parseRing, toPersistedRing } from '../../../core/ring/ring-json.js';
import { parseRingMetadata, type RingMetadata } from '../../../core/ring/ring-metadata.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { ConfigMap } from '../api/api-objects.js';

const plainKey = 'ring.json';
const packedKey = 'ring.json.gz';
/** Maximum size of a ring configuration that is stored uncompressed, in bytes. */
export const maxUncompressedRingBytes = 256 * 1024;
const maxUnpackedBytes = 64 * 1024 * 1024;

const notesKey = 'notes.json';

export interface DecodedRing {
  record: RingRecord;
  notes: RingMetadata | null;
}

export type RingConfigMapData = Pick<ConfigMap, 'data' | 'binaryData'>;

export function encodeRingConfigMapData({ record, notes }: DecodedRing): RingConfigMapData {
  const json = JSON.stringify(toPersistedRing(record));
  const metadataEntry: Record<string, string> = notes === null ? {} : { [notesKey]: JSON.stringify(notes) };
  if (Buffer.byteLength(json) <= maxUncompressedRingBytes)
    return { data: { [plainKey]: json, ...metadataEntry } };
  return { data: metadataEntry, binaryData: { [packedKey]: gzipSync(json).toString('base64') } };
}

/**
 * Decodes the ring configuration and its metadata from the contents of a ConfigMap. Throws a descriptive
 * error if the configuration is invalid.
 */
export function decodeRingConfigMapData(contents: RingConfigMapData): DecodedRing {
  const plain = contents.data?.[plainKey];
  const packed = contents.binaryData?.[packedKey];
  if ((plain === undefined) === (packed === undefined)) {
    throw new Error(`the ConfigMap must have exactly one of ${plainKey} and ${packedKey}`);
  }
  const record = parseRing(plain ?? unpack(packed ?? ''));
  return { record, notes: parseMetadata(contents.data?.[notesKey]) };
}

/**
 * Parses the metadata that is stored with the ring configuration. It is not essential, so malformed metadata
 * is treated as absent.
 */
function parseMetadata(json: string | undefined): RingMetadata | null {
  return parseRingMetadata(tryParseJson(json ?? ''));
}

function unpack(packed: string): string {
  const bytes = gunzipSync(Buffer.from(packed, 'base64'), { maxOutputLength: maxUnpackedBytes });
  return bytes.toString('utf8');
}
