/** Formats the result of a long poll as a JSON response. */
import { Buffer } from 'node:buffer';
import type { HttpResponse } from '../../../platform/http/response.js';
import { systemTimers } from '../../../platform/time/clock.js';
import { ChangePoll, type PollResult } from '../../service/watch/change-poll.js';
import type { WatchScope } from '../../service/watch/watch-command.js';
import { changeRow, watchFailureResponse } from './event-format.js';

type LongPollOptions = Omit<WatchScope, 'timers'> &
  Partial<WatchScope> & { respond: (response: HttpResponse) => void };

export class LongPoll extends ChangePoll {
  constructor({ respond, timers = systemTimers, ...scope }: LongPollOptions, waitMs: number) {
    super({ ...scope, timers }, waitMs, (result) => respond(pollResponse(result, scope.command.hasValues)));
  }
}

function pollResponse(result: PollResult, hasValues: boolean): HttpResponse {
  if (result.type !== 'changes') return watchFailureResponse(result.type);
  const changes = result.changes.map((change) => ({
    ...changeRow(change, hasValues),
    ...(change.kind === 'delete' ? { deleted: true } : {}),
  }));
  const body = Buffer.from(`${JSON.stringify({ changes, cursor: result.cursor })}\n`);
  return { status: 200, headers: ['Content-Type', 'application/json', 'Cache-Control', 'no-store'], body };
}
