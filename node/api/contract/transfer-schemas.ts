/** The response schemas of export and import. */
import { count, object, text, valueForms, version } from './schema-parts.js';

const keyList = { type: 'array', items: text };

const exportRow = object(
  {
    key: text,
    ...valueForms,
    type: text,
    version,
    ttl: { type: 'number', description: 'The remaining TTL in seconds.' },
    expiresAt: { ...text, format: 'date-time', description: 'The expiry time of the key or of its owner.' },
    notBefore: { ...text, format: 'date-time', description: 'The end of the delay of a job.' },
    with: { ...text, description: 'The owner of a dependent key.' },
  },
  ['value', 'base64', 'type', 'ttl', 'expiresAt', 'notBefore', 'with'],
);

const optionalImportFields = {
  expired: { ...count, description: 'Rows that were skipped because they have expired.' },
  conflicts: { ...count, description: 'Rows that were skipped because their condition did not hold.' },
  ownerless: {
    ...count,
    description: 'Dependent rows that were skipped because their owner does not exist.',
  },
  ownerlessLines: {
    type: 'array',
    items: count,
    description: 'With `missingOwner=report`: their line numbers.',
  },
  created: { ...count, description: 'With `existing`: keys that were absent.' },
  replaced: { ...count, description: 'With `existing`: keys whose value was replaced.' },
  equal: { ...count, description: 'With `existing`: keys that already had the value.' },
  kept: { ...count, description: 'With `existing`: keys whose different value was kept.' },
  some: {
    ...object({ created: keyList, replaced: keyList, kept: keyList }),
    description: 'With `existing`: the first ten keys of each outcome.',
  },
};

export const transferSchemas = {
  ExportPage: object(
    {
      keys: { type: 'array', items: exportRow },
      omitted: { ...count, description: 'The number of keys on this page that have no row.' },
      after: { ...text, description: 'Present if more keys may follow. Pass it to get the next page.' },
    },
    ['after'],
  ),
  Imported: object(
    { rows: { ...count, description: 'Rows that were stored.' }, ...optionalImportFields },
    Object.keys(optionalImportFields),
  ),
};
