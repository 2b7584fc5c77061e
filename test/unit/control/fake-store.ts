/**
 * The local store of a fake worker: its boots, its vote eligibility, and the controller's commands for it.
 */
import type { ControlRequestOf, WorkerReportOf } from '../../../core/protocol/messages/control-message.js';
import type { BootRecord } from '../../../core/protocol/messages/log-writer-command.js';

export class FakeStore {
  readonly runs: BootRecord[] = [];
  private isConfirmed = false;
  private distrustReason = '';
  private hasReportedVote = false;

  constructor(private readonly owner: { id: string; storeId: string; bootCount: number; bootId: string }) {}

  /** Starts a new boot, which cannot vote until a controller has confirmed it. */
  open(): void {
    const { bootCount, bootId } = this.owner;
    this.runs.push({ bootCount, bootId, startPosition: 0 });
    this.isConfirmed = false;
    this.distrustReason = '';
  }

  /** @param reachesAllVoters - Whether every other voter can validate this boot in place of a controller. */
  mayVote(reachesAllVoters = false): boolean {
    return (this.isConfirmed || reachesAllVoters) && this.distrustReason === '';
  }

  /** Returns whether a command is addressed to the current boot. */
  isTarget({ storeId, bootId }: { storeId: string; bootId: string }): boolean {
    return storeId === this.owner.storeId && bootId === this.owner.bootId;
  }

  receive(request: ControlRequestOf<'compared' | 'trustBoots'>): void {
    if (request.type === 'trustBoots') {
      if (!request.stores.some((store) => this.isTarget(store))) return;
      this.distrustReason = '';
    } else {
      if (!this.isTarget(request)) return;
      this.distrustReason ||= request.distrustReason;
    }
    this.isConfirmed ||= this.distrustReason === '';
  }

  /** Returns the report to send with a heartbeat, or null if the store can vote and nothing has changed. */
  takeReport(isFullyReplicated: boolean): WorkerReportOf<'store'> | null {
    if (!isFullyReplicated && this.mayVote() && this.hasReportedVote) return null;
    this.hasReportedVote = this.mayVote();
    const { storeId, bootCount, bootId } = this.owner;
    const state = {
      home: '',
      position: 0,
      runs: [...this.runs],
      votes: this.isConfirmed,
      distrustReason: this.distrustReason,
    };
    return {
      type: 'store',
      retirement: '',
      storeId,
      bootCount,
      bootId,
      ...state,
      hasDiskPressure: false,
      quarantined: [],
    };
  }
}
