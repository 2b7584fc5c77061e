/** Takes consistent cuts, as backups do, during client traffic and fault injection. */
import type { ConsistentCut } from '../../core/backup/consistent-cut.js';
import type { Random } from './random.js';
import type { World } from './world.js';

export class ConsistentCuts {
  readonly taken: ConsistentCut[] = [];
  private readonly random: Random;

  constructor(private readonly world: World) {
    this.random = world.random.derive('when marks are taken');
  }

  start(): void {
    const { markEveryMs, restoresAll, losesMost } = this.world.profile;
    // A restore or accepted data loss reuses log positions, which invalidates earlier cuts.
    if (markEveryMs === 0 || restoresAll || losesMost) return;
    this.world.scheduler.schedule(this.random.between(0.5, 1.5) * markEveryMs, 'consistentCut', () => {
      this.take();
      this.start();
    });
  }

  private take(): void {
    const { run } = this.random.pick(this.world.controllers);
    run?.process.enter(() =>
      run.controller.takeCut((outcome) => {
        const isTaken = 'positions' in outcome;
        this.world.coverage.count(isTaken ? 'consistent cut taken' : 'consistent cut failed');
        if (!isTaken) return;
        this.taken.push(outcome);
        this.world.transactions.cutTaken(outcome.positions.map(({ seq }) => seq));
      }),
    );
  }
}
