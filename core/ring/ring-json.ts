/**
 * JSON encoding of the ring, as persisted by ring stores. Parsing validates everything, because the text may
 * be corrupt or edited by hand. Invalid text is an error, and is never treated as a missing ring.
 */
import { isJsonObject, tryParseJson } from '../json.js';
import {
  maxReservationOwners,
  type EpochReservation,
  type ReplicaIdentity,
  type RingMember,
  type PartitionRecord,
  type PrimaryIdentity,
  type RingRecord,
  type WorkerId,
} from './ring-record.js';
import { maxEpochNumber } from './epoch-bounds.js';
import { latestDataFormat, obsoleteFormatMessage, oldestDataFormat } from './data-format.js';

/** An invalid persisted ring. The message states the location and what was expected. */
export class RingJsonError extends Error {
  override readonly name = 'RingJsonError';
}

/**
 * Thrown if the stored ring configuration is in a format that is too old for this release. The document is
 * not corrupt, so it must not be overwritten.
 */
export class ObsoleteRingError extends RingJsonError {}

/**
 * Difference between the `formatVersion` in the stored JSON document and the data format number used in
 * memory. The stored value is higher.
 */
const documentFormatOffset = 1;
const membersMax = 1_024;
const partitionsMax = 65_536;
const replicasMax = 15;

/**
 * Converts a ring configuration to the form in which it is stored as JSON. The only difference is that the
 * stored `formatVersion` is higher by `documentFormatOffset`.
 */
export function toPersistedRing(record: RingRecord): RingRecord {
  return { ...record, formatVersion: record.formatVersion + documentFormatOffset };
}

/** Serializes the ring with one partition per line, which keeps it readable and its diffs small. */
export function formatRing(record: RingRecord): string {
  const { partitions, ...head } = toPersistedRing(record);
  const lines = partitions.map((partition) => `  ${JSON.stringify(partition)}`);
  const open = JSON.stringify(head, null, 1).slice(0, -2);
  return `${open},\n "partitions": [\n${lines.join(',\n')}\n ]\n}`;
}

/** Parses and validates a persisted ring. @throws RingJsonError */
export function parseRing(text: string): RingRecord {
  const document = tryParseJson(text);
  if (document === undefined) throw new RingJsonError('the ring is not valid JSON');
  return parseRingJson(document);
}

/** Validates a parsed JSON value as a ring. @throws RingJsonError */
export function parseRingJson(document: unknown): RingRecord {
  const formatVersion = dataFormatOf(document);
  const { reservation, ...required } = document as Record<string, unknown>;
  const fields = parseFields(required, 'ring', [
    'formatVersion',
    'clusterId',
    'version',
    'epochCounter',
    'partitionCount',
    'replicationFactor',
    'members',
    'partitions',
  ]);
  const record: RingRecord = {
    formatVersion,
    clusterId: identifier(fields.clusterId, 'clusterId'),
    version: parseInteger(fields.version, 'version', 2 * maxEpochNumber),
    epochCounter: parseInteger(fields.epochCounter, 'epochCounter', 2 * maxEpochNumber),
    partitionCount: parseInteger(fields.partitionCount, 'partitionCount', partitionsMax),
    replicationFactor: parseInteger(fields.replicationFactor, 'replicationFactor', replicasMax),
    members: parseMembers(fields.members),
    partitions: parseList(fields.partitions, 'partitions', partitionsMax, parsePartition),
  };
  const { partitionCount, partitions, epochCounter } = record;
  require(Number.isInteger(Math.log2(partitionCount)), 'partitionCount is not a power of two');
  require(record.replicationFactor > 0, 'replicationFactor is 0');
  require(partitions.length === partitionCount, 'the length of partitions does not match partitionCount');
  partitions.forEach((partition, index) => {
    require(partition.attempt <= epochCounter, `partitions[${index}].attempt is above epochCounter`);
  });
  return reservation === undefined
    ? record
    : { ...record, reservation: parseReservation(reservation, epochCounter) };
}

function parseReservation(value: unknown, epochCounter: number): EpochReservation {
  const fields = parseFields(value, 'reservation', ['first', 'last', 'owners']);
  const last = parseInteger(fields.last, 'reservation.last', epochCounter);
  const owners = parseList(fields.owners, 'reservation.owners', maxReservationOwners, identifier);
  return { first: parseInteger(fields.first, 'reservation.first', last), last, owners };
}

/** Returns the data format. It is checked first, because other formats may have different fields. */
function dataFormatOf(document: unknown): number {
  require(isJsonObject(document), 'ring is not an object');
  const version = document.formatVersion;
  require(isInteger(version) && version > 0, 'formatVersion is not a positive integer');
  const format = version - documentFormatOffset;
  if (format < oldestDataFormat) throw new ObsoleteRingError(obsoleteFormatMessage('the persisted ring'));
  const isSupported = format <= latestDataFormat();
  require(isSupported, `a newer release wrote it, in format ${format}: start that release again`);
  return format;
}

function require(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new RingJsonError(problem);
}

const isInteger = (value: unknown): value is number => Number.isSafeInteger(value);

function parseFields(value: unknown, path: string, names: readonly string[]): Record<string, unknown> {
  require(isJsonObject(value), `${path} is not an object`);
  for (const name of names) require(Object.hasOwn(value, name), `${path} has no field ${name}`);
  // Reject unknown fields, because they would be lost when this process writes the ring again.
  for (const name of Object.keys(value))
    require(names.includes(name), `${path} has an unknown field ${name}`);
  return value;
}

function parseList<T>(
  value: unknown,
  path: string,
  countMax: number,
  item: (value: unknown, path: string) => T,
): T[] {
  require(Array.isArray(value) && value.length <= countMax, `${path} is not a list of at most ${countMax}`);
  return value.map((element, index) => item(element, `${path}[${index}]`));
}

function parseInteger(value: unknown, path: string, max = Number.MAX_SAFE_INTEGER): number {
  require(isInteger(value) && value >= 0 && value <= max, `${path} is not an integer from 0 to ${max}`);
  return value;
}

function printable(value: unknown, path: string, lengthMax: number): string {
  const isPrintable = typeof value === 'string' && value.length <= lengthMax && /^[ -~]*$/.test(value);
  require(isPrintable, `${path} is not printable ASCII of at most ${lengthMax} characters`);
  return value;
}

function identifier(value: unknown, path: string): string {
  return printable(value, path, 128);
}

/**
 * Validates a worker ID. Names that every object inherits, such as `constructor`, are rejected, because IDs
 * are used as property names.
 */
function workerId(value: unknown, path: string): WorkerId {
  const id = identifier(value, path);
  require(!(id in Object.prototype), `${path} is a reserved name`);
  return id;
}

function parseMembers(value: unknown): Record<WorkerId, RingMember> {
  require(isJsonObject(value), 'members is not an object');
  const entries = Object.entries(value);
  require(entries.length <= membersMax, `members has more than ${membersMax} entries`);
  const members: Record<WorkerId, RingMember> = {};
  for (const [id, member] of entries)
    members[workerId(id, 'a member ID')] = parseMember(member, `members.${id.slice(0, 128)}`);
  return members;
}

function parseMember(value: unknown, path: string): RingMember {
  const fields = parseFields(value, path, ['host', 'peerPort', 'clientPort', 'zone', 'node', 'state']);
  const { state } = fields;
  require(state === 'active' || state === 'draining', `${path}.state is neither active nor draining`);
  return {
    host: printable(fields.host, `${path}.host`, 255),
    peerPort: parseInteger(fields.peerPort, `${path}.peerPort`, 65_535),
    clientPort: parseInteger(fields.clientPort, `${path}.clientPort`, 65_535),
    zone: identifier(fields.zone, `${path}.zone`),
    node: printable(fields.node, `${path}.node`, 255),
    state,
  };
}

function parseIdentity(value: unknown, path: string): ReplicaIdentity {
  const fields = parseFields(value, path, ['id', 'storeId']);
  return { id: workerId(fields.id, `${path}.id`), storeId: identifier(fields.storeId, `${path}.storeId`) };
}

function parsePrimary(value: unknown, path: string): PrimaryIdentity {
  const { bootCount, ...rest } = parseFields(value, path, ['id', 'storeId', 'bootCount']);
  return { ...parseIdentity(rest, path), bootCount: parseInteger(bootCount, `${path}.bootCount`) };
}

function parsePartition(value: unknown, path: string): PartitionRecord {
  const fields = parseFields(value, path, ['epoch', 'attempt', 'primary', 'voters', 'learners']);
  const record = {
    epoch: parseInteger(fields.epoch, `${path}.epoch`),
    attempt: parseInteger(fields.attempt, `${path}.attempt`),
    primary: parsePrimary(fields.primary, `${path}.primary`),
    voters: parseList(fields.voters, `${path}.voters`, replicasMax, parseIdentity),
    learners: parseList(fields.learners, `${path}.learners`, replicasMax, parseIdentity),
  };
  // A worker that lost its disk can be a learner with its new store while the old store is still a voter.
  const stores = [...record.voters, ...record.learners].map(({ id, storeId }) => `${id} ${storeId}`);
  const ids = record.voters.map(({ id }) => id);
  const once = new Set(stores).size === stores.length && new Set(ids).size === ids.length;
  require(once, `${path} lists a worker twice`);
  require(record.attempt >= record.epoch, `${path}.attempt is below its epoch`);
  // Epoch 0 only lists the intended voters. It is not a configuration and has no primary yet.
  const { primary, voters, epoch } = record;
  const leads = voters.some(({ id, storeId }) => id === primary.id && storeId === primary.storeId);
  require(epoch === 0 || leads, `${path}.primary is not among its voters`);
  return record;
}
