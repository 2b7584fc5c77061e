/** The SQL columns of a key-value row, which are the same in the table file and in backup files. */
import { createMetadata, type RowMetadata } from '../core/protocol/model/row-metadata.js';

export const metadataSchemaSql = `-- Log times in milliseconds, or 0 if the key does not expire or is not released.
  expires_at INTEGER NOT NULL,
  release_at INTEGER NOT NULL,
  job BLOB`;

export const metadataColumnsSql = 'expires_at, release_at, job';
export type MetadataColumns = [expiresAt: number, releaseAt: number, job: Uint8Array | null];
export const metadataParametersSql = metadataColumnsSql.replace(/\w+/g, '?');

/** The columns that describe a row, apart from its key and value. */
export const headColumnsSql = `epoch, seq, content_type, ${metadataColumnsSql}`;
export type HeadColumns = [epoch: number, seq: number, contentType: string, ...MetadataColumns];

/** A row without its value and its checksum. */
export interface RowHead {
  key: Uint8Array;
  epoch: number;
  seq: number;
  contentType: string;
  metadata: RowMetadata | undefined;
}

export function toMetadataColumns(metadata: RowMetadata | undefined): MetadataColumns {
  if (metadata === undefined) return [0, 0, null];
  return [metadata.expiresAt, metadata.releaseAt, metadata.job.length === 0 ? null : metadata.job];
}

export function parseMetadataColumns([expiresAt, releaseAt, job]: MetadataColumns): RowMetadata | undefined {
  return createMetadata(expiresAt, releaseAt, job ?? undefined);
}

export function parseHeadColumns(key: Uint8Array, columns: HeadColumns): RowHead {
  const [epoch, seq, contentType, expiresAt, releaseAt, job] = columns;
  return { key, epoch, seq, contentType, metadata: createMetadata(expiresAt, releaseAt, job ?? undefined) };
}

/** Returns the assignments of an upsert that overwrites a comma-separated list of columns. */
export function overwriteColumnsSql(columns: string): string {
  return columns.replace(/\w+/g, '$& = excluded.$&');
}
