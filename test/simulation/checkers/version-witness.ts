/**
 * Per-key linearizability checker that runs in O(n log n) by using the versions in responses. Versions order
 * the writes to a key, so it suffices to check that this order agrees with real time. Each call is placed at
 * the version it wrote or read, and must not be placed before a call that returned before it was invoked.
 *
 * A call that found the key absent has no version. It is placed at the first delete (or the initial state)
 * that real time allows. If a delete with an unknown outcome may have intervened, the call is left to the
 * search in `linearization-search.ts`.
 */
import { present } from '../present.js';
import { preconditionMatches } from './precondition.js';
import {
  byKey,
  compareVersions,
  isLinearizable,
  mergeAttempts,
  formatVersion,
  type Finding,
  type HistoryCall,
  type WriteCall,
} from './history.js';
import type { Version } from '../../../core/protocol/model/operation.js';

const beginning: Version = { epoch: 0, seq: 0 };

interface KnownWrite {
  version: Version;
  /** null for a delete. */
  value: string | null;
  call: WriteCall | null;
}

export function checkVersions(history: readonly HistoryCall[]): Finding {
  for (const [key, calls] of byKey(history)) {
    const merged = mergeAttempts(calls);
    const finding = merged.finding ?? new KeyChecker(merged.calls).check();
    if (finding !== undefined) return `key ${key}: ${finding}`;
  }
  return undefined;
}

class KeyChecker {
  private readonly writes: KnownWrite[] = [];
  private readonly byVersion = new Map<string, KnownWrite>();
  /** The invocation times of the first write and the first delete with an unknown outcome. */
  private firstUnknownAt = Infinity;
  private firstUnknownDeleteAt = Infinity;

  constructor(private readonly calls: readonly HistoryCall[]) {
    for (const { kind, result, invokedAt } of calls) {
      if (result.type !== 'unknown') continue;
      this.firstUnknownAt = Math.min(this.firstUnknownAt, invokedAt);
      if (kind === 'delete') this.firstUnknownDeleteAt = Math.min(this.firstUnknownDeleteAt, invokedAt);
    }
  }

  check(): Finding {
    return this.collectWrites() ?? this.checkValues() ?? this.checkTime() ?? this.checkStates();
  }

  /** Collects all versions returned to clients, and checks that each belongs to exactly one write. */
  private collectWrites(): Finding {
    const known = this.byVersion;
    const byValue = new Map<string, WriteCall>();
    for (const call of this.calls) if (call.kind === 'put') byValue.set(call.value, call);
    for (const call of this.calls) {
      if (call.kind === 'read' || call.result.type !== 'applied') continue;
      const { version } = call.result;
      const text = formatVersion(version);
      if (known.has(text)) return `version ${text} was assigned to two writes`;
      known.set(text, { version, value: call.kind === 'put' ? call.value : null, call });
    }
    for (const call of this.calls) {
      if (call.kind !== 'read' || call.result.type !== 'found') continue;
      const { version, value } = call.result;
      const text = formatVersion(version);
      const writer = byValue.get(value);
      if (writer === undefined) return `read ${call.id} saw a value that was never written: ${value}`;
      if (writer.result.type === 'notApplied') return `read ${call.id} saw ${value}, which was not applied`;
      if (writer.result.type === 'preconditionFailed')
        return `read ${call.id} saw ${value}, whose precondition failed`;
      const write = known.get(text);
      if (write === undefined) {
        if (writer.result.type === 'applied') {
          return `${value} was written as ${formatVersion(writer.result.version)} and read as ${text}`;
        }
        known.set(text, { version, value, call: writer });
      } else if (write.value !== value) {
        return `version ${text} was read as ${value} and written as ${write.value ?? 'a delete'}`;
      }
    }
    this.writes.push(...[...known.values()].sort((a, b) => compareVersions(a.version, b.version)));
    return undefined;
  }

  /** Checks that each value has only one version. */
  private checkValues(): Finding {
    const versions = new Map<string, Version>();
    for (const { value, version } of this.writes) {
      if (value === null) continue;
      const other = versions.get(value);
      if (other !== undefined) {
        return `${value} was applied twice: as ${formatVersion(other)} and ${formatVersion(version)}`;
      }
      versions.set(value, version);
    }
    return undefined;
  }

  private checkTime(): Finding {
    const events: { at: number; call: HistoryCall; returns: boolean }[] = [];
    for (const call of this.calls) {
      if (!isLinearizable(call) || call.returnedAt === Infinity) continue;
      events.push({ at: call.invokedAt, call, returns: false }, { at: call.returnedAt, call, returns: true });
    }
    // Invocations sort first on a tie, so such calls count as concurrent.
    events.sort((a, b) => a.at - b.at || Number(a.returns) - Number(b.returns));
    let floor = beginning;
    const floors = new Map<HistoryCall, Version>();
    for (const { call, returns } of events) {
      if (!returns) {
        floors.set(call, floor);
        continue;
      }
      const least = floors.get(call) ?? beginning;
      const position = this.positionOf(call, least);
      if (typeof position === 'string') return position;
      if (position !== null && compareVersions(position, floor) > 0) floor = position;
    }
    return undefined;
  }

  /**
   * Returns the position of the call at or after `least`, null if the call imposes no constraint, or a
   * description of the violation if no position is valid.
   */
  private positionOf(call: HistoryCall, least: Version): Version | string | null {
    const { result } = call;
    switch (result.type) {
      case 'applied': {
        if (compareVersions(result.version, least) > 0) return result.version;
        return `write ${call.id} became ${formatVersion(result.version)} after ${formatVersion(least)} had been returned`;
      }
      case 'found':
        return this.positionOfSeen(call, result.version, least);
      case 'preconditionFailed':
        if (result.current !== null) return this.positionOfSeen(call, result.current, least);
        return this.positionOfAbsent(call, least);
      case 'missing':
      case 'absent':
        return this.positionOfAbsent(call, least);
      default:
        return null;
    }
  }

  private positionOfSeen(call: HistoryCall, version: Version, least: Version): Version | string {
    const text = formatVersion(version);
    if (compareVersions(version, least) < 0) {
      return `call ${call.id} saw ${text} after ${formatVersion(least)} had been returned`;
    }
    const writer = this.byVersion.get(text)?.call ?? null;
    if (writer !== null && writer.invokedAt > call.returnedAt) {
      return `call ${call.id} saw ${text} before it was written`;
    }
    return version;
  }

  private positionOfAbsent(call: HistoryCall, least: Version): Version | string | null {
    if (this.firstUnknownDeleteAt <= call.returnedAt) return null;
    const at = this.indexAfter(least);
    const before = this.writes[at - 1];
    if ((before?.value ?? null) === null) return least;
    const next = this.writes.slice(at).find((write) => write.value === null);
    if (next === undefined)
      return `call ${call.id} saw the key absent after ${formatVersion(least)} had been returned`;
    if (next.call !== null && next.call.invokedAt > call.returnedAt) {
      return `call ${call.id} saw the key absent before it was deleted`;
    }
    return next.version;
  }

  /** Returns the number of known writes with a version up to and including `version`. */
  private indexAfter(version: Version): number {
    let low = 0;
    let high = this.writes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareVersions(present(this.writes[middle]).version, version) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Checks that the prior state reported by each write matches the preceding write. */
  private checkStates(): Finding {
    for (const [index, write] of this.writes.entries()) {
      const { call } = write;
      if (call?.result.type !== 'applied') continue;
      const before = this.writes[index - 1];
      const wasAbsent = before === undefined || before.value === null;
      const current = wasAbsent ? null : before.version;
      // Otherwise a write with an unknown outcome may directly precede this one.
      if (this.firstUnknownAt > call.returnedAt) {
        if (call.kind === 'put' && call.result.created === !wasAbsent) {
          return `write ${call.id} reported ${wasAbsent ? 'replaced' : 'created'} after ${formatVersion(current)}`;
        }
        if (!preconditionMatches(call.precondition, current)) {
          return `write ${call.id} was applied although its precondition fails for ${formatVersion(current)}`;
        }
      }
    }
    for (const call of this.calls) {
      if (call.kind === 'read' || call.result.type !== 'preconditionFailed') continue;
      const { current } = call.result;
      if (preconditionMatches(call.precondition, current)) {
        return `write ${call.id} failed although its precondition holds for ${formatVersion(current)}`;
      }
      const seen = current === null ? undefined : this.byVersion.get(formatVersion(current));
      if (call.kind === 'put' && seen?.value === call.value) {
        return `request ${call.id} failed because its own first attempt had been applied`;
      }
      if (seen?.value === null) return `write ${call.id} saw the version of a delete`;
    }
    return undefined;
  }
}
