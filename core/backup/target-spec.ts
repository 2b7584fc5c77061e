/** Specification of a backup target: a directory, an S3-compatible bucket, or a Kubernetes volume. */

export interface S3Location {
  bucket: string;
  /** Prefix of all object names, or '' for none. */
  prefix: string;
  /** Region, or '' to take it from the environment. */
  region: string;
  /** URL of an S3-compatible server, or '' to use Amazon S3. */
  endpoint: string;
}

/** A PersistentVolumeClaim (PVC) that a dedicated pod serves to all workers. */
export interface PvcLocation {
  /** Name of the PVC. */
  name: string;
  /** Directory within the volume, or '' for its root. */
  folder: string;
  /** Host of the pod that serves the volume. */
  host: string;
  port: number;
}

export type TargetSpec = ({ folder: string } | { s3: S3Location } | { claim: PvcLocation }) & {
  /** The age public keys to which data files are encrypted. Without any, files are not encrypted. */
  recipients?: readonly string[];
};

export function withEncryptionRecipients(spec: TargetSpec, recipients: readonly string[]): TargetSpec {
  return recipients.length === 0 ? spec : { ...spec, recipients };
}

/**
 * Parses a directory path or `s3://BUCKET/PREFIX[?endpoint=URL&region=NAME]`. Returns null if the text is
 * empty, has another URL scheme, or is not a valid S3 URL.
 */
export function parseTarget(text: string): TargetSpec | null {
  if (!text.startsWith('s3://')) return text === '' || /^\w+:\/\//.test(text) ? null : { folder: text };
  const [location = '', query = ''] = text.slice('s3://'.length).split('?', 2);
  const slashAt = location.indexOf('/');
  const bucket = slashAt < 0 ? location : location.slice(0, slashAt);
  const prefix = slashAt < 0 ? '' : location.slice(slashAt + 1).replace(/\/$/, '');
  const options = new Map(query.split('&').map((option) => parseOption(option)));
  const known = [...options.keys()].every((name) => ['', 'endpoint', 'region'].includes(name));
  if (!known || !/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(bucket)) return null;
  const { region = '', endpoint = '' } = Object.fromEntries(options);
  return { s3: { bucket, prefix, region, endpoint } };
}

function parseOption(text: string): [name: string, value: string] {
  const at = text.indexOf('=');
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}

/** Formats a target for {@link parseTarget}. A PVC has no command-line syntax and is formatted as JSON. */
export function formatTarget(spec: TargetSpec): string {
  if ('folder' in spec) return spec.folder;
  if ('claim' in spec) return JSON.stringify(spec);
  const { prefix, region, endpoint } = spec.s3;
  const options = Object.entries({ endpoint, region }).flatMap(([name, text]) =>
    text === '' ? [] : `${name}=${text}`,
  );
  // `parseTarget` removes one trailing slash.
  const location = describeTarget(spec) + (prefix.endsWith('/') ? '/' : '');
  return location + (options.length === 0 ? '' : `?${options.join('&')}`);
}

/** Returns a human-readable description of the target. */
export function describeTarget(spec: TargetSpec): string {
  if ('folder' in spec) return spec.folder;
  if ('claim' in spec) return `the volume ${spec.claim.name}`;
  const { bucket, prefix } = spec.s3;
  return `s3://${bucket}${prefix === '' ? '' : `/${prefix}`}`;
}

/** Validates a target received from another process. Returns null if it is invalid. */
export function validateTargetSpec(value: unknown): TargetSpec | null {
  if (typeof value !== 'object' || value === null) return null;
  const { recipients = [], ...location } = value as Record<string, unknown>;
  const spec = validateLocation(location);
  // Reject malformed recipients, because ignoring them would write unencrypted files.
  return spec === null || !isStringArray(recipients) ? null : withEncryptionRecipients(spec, recipients);
}

function isStringArray(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

function validateLocation({ folder, s3, claim }: Record<string, unknown>): TargetSpec | null {
  if (typeof folder === 'string') return folder === '' ? null : { folder };
  if (typeof claim === 'object' && claim !== null)
    return validatePvcLocation(claim as Record<string, unknown>);
  if (typeof s3 !== 'object' || s3 === null) return null;
  const { bucket, prefix, region, endpoint } = s3 as Record<string, unknown>;
  if (typeof bucket !== 'string' || bucket === '') return null;
  const textOf = (field: unknown) => (typeof field === 'string' ? field : '');
  return { s3: { bucket, prefix: textOf(prefix), region: textOf(region), endpoint: textOf(endpoint) } };
}

function validatePvcLocation({ name, folder, host, port }: Record<string, unknown>): TargetSpec | null {
  if (typeof name !== 'string' || typeof host !== 'string' || typeof port !== 'number') return null;
  return { claim: { name, folder: typeof folder === 'string' ? folder : '', host, port } };
}
