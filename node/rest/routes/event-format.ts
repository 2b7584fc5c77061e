/** Serializes watch events as server-sent events or as rows of a long-poll response. */
import { Buffer } from 'node:buffer';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { Change } from '../../cluster/watch/change.js';
import { formatVersion } from '../../service/versions.js';
import { valueFields } from '../../../platform/value-fields.js';

export function changeRow(change: Change, hasValue: boolean): object {
  const { key, kind, version, contentType, value } = change;
  const row = { key: Buffer.from(key).toString('utf8'), version: formatVersion(version) };
  if (kind === 'delete') return change.isExpired ? { ...row, expired: true } : row;
  if (!hasValue) return row;
  const type = contentType === '' ? {} : { contentType };
  const { version: last, ...first } = row;
  return { ...first, ...valueFields(value), ...type, version: last };
}

/** Returns the error response of a stream that has not begun, or of a long poll. */
export function watchFailureResponse(reason: 'historyGone' | 'unavailable'): HttpResponse {
  return reason === 'unavailable'
    ? problemResponse(
        'unavailable',
        'This worker cannot reach a quorum for the watched keys. Try another worker.',
      )
    : problemResponse(
        'history-compacted',
        'The history since the cursor was compacted. Start a new watch and read the keys again.',
      );
}

/** Formats a server-sent event. `id` is the cursor from which the client can resume. */
export function formatServerSentEvent(name: string, data: object, id = ''): string {
  return `event: ${name}\n${id === '' ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
}

/**
 * Returns the serialized event for a change, cached across watchers. `isPart` indicates that more changes of
 * the same transaction follow.
 */
export function changeEvent(change: Change, hasValue: boolean, isPart: boolean): Buffer {
  return change.serialize(`${hasValue}${isPart}`, () =>
    formatServerSentEvent(change.kind, { ...changeRow(change, hasValue), ...(isPart ? { more: true } : {}) }),
  );
}
