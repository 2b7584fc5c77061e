/**
 * The contract once more, in OpenAPI 3.0.3: many generators of clients know 3.1 badly or not at all. What 3.1
 * says with words of JSON Schema is said with those that 3.0 has.
 */
import { openApiDocument } from './openapi.js';

type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

function inOldWords(value: Json): Json {
  if (Array.isArray(value)) return value.map(inOldWords);
  if (value === null || typeof value !== 'object') return value;
  const entries = Object.entries(value).flatMap(([name, part]): [string, Json][] => {
    if (name === 'contentMediaType' && part === 'application/octet-stream') return [['format', 'binary']];
    if (name === 'exclusiveMinimum')
      return [
        ['minimum', part],
        [name, true],
      ];
    // It holds conditional rules, which 3.0 cannot express.
    if (name === 'allOf') return [];
    return [[name, inOldWords(part)]];
  });
  return Object.fromEntries(entries);
}

export const openApi30Document: Omit<typeof openApiDocument, 'info'> & { info: object } = {
  ...(inOldWords(JSON.parse(JSON.stringify(openApiDocument)) as Json) as unknown as typeof openApiDocument),
  openapi: '3.0.3',
  // 3.0 knows no identifiers of licences.
  info: { ...openApiDocument.info, license: { name: openApiDocument.info.license.name } },
};
