/**
 * Converts the specification to OpenAPI 3.0.3, because many client generators have poor or no support for
 * 3.1. JSON Schema keywords are translated to their 3.0 equivalents.
 */
import { openApiDocument } from './openapi.js';

type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

function toOpenApi30(value: Json): Json {
  if (Array.isArray(value)) return value.map(toOpenApi30);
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
    return [[name, toOpenApi30(part)]];
  });
  return Object.fromEntries(entries);
}

export const openApi30Document: Omit<typeof openApiDocument, 'info'> & { info: object } = {
  ...(toOpenApi30(JSON.parse(JSON.stringify(openApiDocument)) as Json) as unknown as typeof openApiDocument),
  openapi: '3.0.3',
  // OpenAPI 3.0 has no license `identifier` field.
  info: { ...openApiDocument.info, license: { name: openApiDocument.info.license.name } },
};
