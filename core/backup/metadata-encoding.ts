/**
 * Encodes backup metadata, such as manifests, as JSON objects with a checksum.
 *
 * The `checksum` property is the CRC-32 of all other properties, serialized as compact ASCII JSON. Any
 * release can therefore verify it, even if the object has properties that the release does not know. The
 * checksum detects accidental corruption, not tampering.
 */
import { isJsonObject, tryParseJson } from '../json.js';
import { obsoleteFormatMessage, oldestDataFormat } from '../ring/data-format.js';

/** Thrown if a backup metadata file, such as a manifest, is corrupt or has an unsupported format. */
export class InvalidMetadataError extends Error {
  override readonly name = 'InvalidMetadataError';
}

/** Thrown if a backup metadata file predates the oldest supported data format. */
export class ObsoleteMetadataError extends InvalidMetadataError {}

/** Validates a parsed JSON value. */
export type JsonValidator = (value: unknown) => boolean;

export interface MetadataSchema {
  /** The subject of error messages, such as "The manifest". */
  subject: string;
  format: number;
  /** Validators by member name. */
  checks: Record<string, JsonValidator>;
}

/** The function of that name in `node:zlib`, which `core` cannot import. */
export type Crc32 = (text: string) => number;

type Fields = Record<string, unknown>;

/** The largest value that `Date` can represent, in milliseconds. */
const timeMax = 8.64e15;

export const isString: JsonValidator = (value) => typeof value === 'string';
export const isNonNegativeInteger: JsonValidator = (value) =>
  Number.isSafeInteger(value) && (value as number) >= 0;
export const isTimestamp: JsonValidator = (value) => typeof value === 'number' && Math.abs(value) <= timeMax;
export const createListValidator =
  (isItem: JsonValidator): JsonValidator =>
  (value) =>
    Array.isArray(value) && value.every(isItem);

export function createObjectValidator(checks: Record<string, JsonValidator>): JsonValidator {
  return (value) => isJsonObject(value) && invalidField(value, checks) === undefined;
}

function invalidField(value: Fields, checks: Record<string, JsonValidator>): string | undefined {
  return Object.keys(checks).find((name) => checks[name]?.(value[name]) !== true);
}

/**
 * Serializes a document as ASCII JSON and adds its checksum.
 *
 * @param indent - Spaces per nesting level. It does not affect the checksum.
 */
export function encodeMetadata(document: object, crc32: Crc32, indent = 0): Uint8Array {
  const text = asciiText({ ...document, checksum: checksumOf(document, crc32) }, indent);
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/**
 * Parses and validates a document. The result does not include the checksum.
 *
 * @throws {@link InvalidMetadataError} if the text is not an intact document of this schema.
 */
export function parseMetadata(text: string, schema: MetadataSchema, crc32: Crc32): object {
  const { subject, format, checks } = schema;
  const corrupt = (reason: string) => new InvalidMetadataError(`${subject} is corrupt: ${reason}.`);
  const value = tryParseJson(text);
  if (value === undefined) throw corrupt('the file is truncated or is not JSON');
  if (!isJsonObject(value)) throw corrupt('the content is not a JSON object');
  const { checksum, ...document } = value;
  if (checksum !== undefined && !hasChecksum(document, checksum, crc32))
    throw corrupt('the checksum does not match the content');
  if (typeof document.dataFormat === 'number' && document.dataFormat < oldestDataFormat)
    throw new ObsoleteMetadataError(obsoleteFormatMessage(subject));
  if (typeof document.format === 'number' && document.format !== format)
    throw new InvalidMetadataError(
      `${subject} has format ${document.format}, but this release reads format ${format}.`,
    );
  if (checksum === undefined) throw corrupt('the "checksum" field is missing');
  const invalid = invalidField(document, { format: isNonNegativeInteger, ...checks });
  if (invalid !== undefined) throw corrupt(`the field "${invalid}" is invalid`);
  return document;
}

function hasChecksum(document: object, checksum: unknown, crc32: Crc32): boolean {
  try {
    return checksum === checksumOf(document, crc32);
  } catch {
    // The document is nested too deeply to be serialized.
    return false;
  }
}

/** Serializes `document` as JSON in which all non-ASCII characters are escaped. */
export function asciiText(document: object, indent: number): string {
  const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(document, null, indent).replace(/[^\n -~]/g, escape);
}

function checksumOf(document: object, crc32: Crc32): string {
  return `crc32:${crc32(asciiText(document, 0)).toString(16).padStart(8, '0')}`;
}
