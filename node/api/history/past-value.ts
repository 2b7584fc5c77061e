/** The value that a key had in an earlier version, as the reply to a read. */
import type { HistoryResult, PastChange } from '../../../core/protocol/history.js';
import type { Version } from '../../../core/protocol/operation.js';
import { problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Store } from '../../ports.js';
import { formatVersion } from '../../service/versions.js';
import { failureReply } from '../keys/range-reply.js';
import type { PastReadCall, ReadCall } from '../kv-call.js';
import { readReply } from '../kv-reply.js';

const place = { partition: 0, staleMs: null };

export function readPast(store: Store, { read, version }: PastReadCall, respond: (reply: Reply) => void) {
  const { key } = read.operation;
  store.history({ key, version, throughSeq: 0, limit: 1, hasValues: true }, (result) => {
    if (result.type === 'gone') readIfCurrent(store, read, version, respond);
    else respond(replyOf(read, version, result));
  });
}

function replyOf(read: ReadCall, version: Version, result: Exclude<HistoryResult, { type: 'gone' }>): Reply {
  if (result.type !== 'found') return failureReply(result);
  const [change] = result.changes;
  if (change !== undefined && !change.isDelete) return valueReply(read, change);
  const why = change === undefined ? 'never was one of this key' : 'is its deletion';
  return problemReply('key-not-found', `There is no value: ${formatVersion(version)} ${why}.`);
}

function valueReply(read: ReadCall, { version, contentType, value }: PastChange): Reply {
  const row = { version, contentType, value };
  return readReply(read, { type: 'found', row, valueBytes: value.length, ...place });
}

/** A value that nobody has changed for long is older than the history, and still there. */
function readIfCurrent(
  store: Store,
  read: ReadCall,
  version: Version,
  respond: (reply: Reply) => void,
): void {
  store.read(read.operation, (outcome) => {
    const isThis = outcome.type === 'found' && formatVersion(outcome.row.version) === formatVersion(version);
    if (isThis || outcome.type === 'notApplied') return respond(readReply(read, outcome));
    respond(problemReply('history-gone', `The history does not reach back to ${formatVersion(version)}.`));
  });
}
