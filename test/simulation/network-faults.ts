/** Injects network faults: two-way and one-way partitions, slow links and broken connections. */
import type { Random } from './random.js';
import type { World } from './world.js';

export type NetworkFault = 'partition' | 'isolate' | 'oneWay' | 'partial' | 'slowLink' | 'breakStream';

interface Dependencies {
  /** Schedules `run` for the end of the fault. */
  later(run: () => void): void;
  cutOff(place: string): void;
}

export class NetworkFaults {
  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly places: readonly string[],
    private readonly dependencies: Dependencies,
  ) {}

  inject(kind: NetworkFault): void {
    const { network, coverage } = this.world;
    const places = this.random.shuffled(this.places);
    const [one = '', other = ''] = places;
    const blocked: [string, string][] = [];
    if (kind === 'partition' || kind === 'isolate') {
      const size = kind === 'isolate' ? 1 : this.random.integer(1, places.length - 1);
      for (const left of places.slice(0, size)) {
        for (const right of places.slice(size)) blocked.push([left, right], [right, left]);
      }
      coverage.count('partition two-way');
    } else if (kind === 'oneWay') {
      const everyone = this.random.chance(0.5);
      for (const right of everyone ? places.slice(1) : [other]) {
        blocked.push(this.random.chance(0.5) ? [one, right] : [right, one]);
      }
      coverage.count('partition one-way');
    } else if (kind === 'partial') {
      blocked.push([one, other], [other, one]);
      coverage.count('partition partial');
    } else if (kind === 'slowLink') {
      coverage.count('link slow');
      network.slowDown(one, other, this.random.pick([20, 150, 600]));
      return this.dependencies.later(() => network.slowDown(one, other, 0));
    } else {
      coverage.count('connection broken');
      return network.breakStream(one, other);
    }
    for (const [from, to] of blocked) network.block(from, to);
    if (kind === 'isolate') this.dependencies.cutOff(one);
    this.dependencies.later(() => {
      for (const [from, to] of blocked) network.unblock(from, to);
    });
  }
}
