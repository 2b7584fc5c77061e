/** The response schemas of export and import. */
import { count, nextAfterSchema, object, text, valueFieldSchemas, version } from './schema-builders.js';

const keyList = { type: 'array', items: text };

const exportRow = object(
  {
    key: text,
    ...valueFieldSchemas,
    contentType: text,
    version,
    ttl: { type: 'number', description: 'The remaining TTL in seconds.' },
    expiresAt: { ...text, format: 'date-time', description: 'The expiry time of the key or of its owner.' },
    notBefore: { ...text, format: 'date-time', description: 'The end of the delay of a job.' },
    owner: { ...text, description: 'The owner of a dependent key.' },
  },
  ['value', 'valueBase64', 'contentType', 'ttl', 'expiresAt', 'notBefore', 'owner'],
);

const optionalImportFields = {
  expired: { ...count, description: 'Rows that were skipped because they have expired.' },
  conflicts: { ...count, description: 'Rows that were skipped because their condition did not hold.' },
  ownerMissing: {
    ...count,
    description: 'Dependent rows that were skipped because their owner does not exist.',
  },
  ownerMissingLines: {
    type: 'array',
    items: count,
    description: 'With `missingOwner=report`: their line numbers.',
  },
  created: { ...count, description: 'With `onConflict`: keys that were absent.' },
  replaced: { ...count, description: 'With `onConflict`: keys whose value was replaced.' },
  unchanged: { ...count, description: 'With `onConflict`: keys that already had the value.' },
  skipped: { ...count, description: 'With `onConflict`: keys whose different value was kept.' },
  sampleKeys: {
    ...object({ created: keyList, replaced: keyList, skipped: keyList }),
    description: 'With `onConflict`: the first ten keys of each outcome.',
  },
};

export const exportImportSchemas = {
  ExportPage: object(
    {
      keys: { type: 'array', items: exportRow },
      omitted: { ...count, description: 'The number of keys on this page that have no row.' },
      nextAfter: nextAfterSchema,
    },
    ['nextAfter'],
  ),
  ImportResult: object(
    { rows: { ...count, description: 'Rows that were stored.' }, ...optionalImportFields },
    Object.keys(optionalImportFields),
  ),
};
