import { expect, it } from '@jest/globals';
import type { WatchSink } from '../../../node/ports.js';
import { formatCursor } from '../../../node/cluster/watch/cursor.js';
import { WatchHarness } from './watch-harness.js';

const request = { watched: [{ text: '', isPrefix: true }], partitions: [0], since: null };
const noop = () => undefined;

it('a watcher is notified only once that its log position is no longer valid, even if it resubscribes immediately', () => {
  const worker = new WatchHarness();
  let [gone, live] = [0, 0];
  const begin = () => {
    const sink: WatchSink = {
      changes: () => true,
      live: () => (live += 1) > 0,
      ended: () => undefined,
      gone: () => {
        gone += 1;
        begin();
      },
    };
    worker.hub.watch(request, sink).start();
  };
  begin();
  begin();
  worker.turns(5);
  expect({ live, gone }).toEqual({ live: 2, gone: 0 });
  worker.ends[0] = { epoch: 2, seq: 3 };
  worker.committed();
  worker.turns(20);
  expect({ live, gone }).toEqual({ live: 4, gone: 2 });
});

it('two identical watches on a worker share one object for their log positions', () => {
  const worker = new WatchHarness();
  const sink: WatchSink = {
    changes: () => true,
    live: () => true,
    ended: () => undefined,
    gone: () => undefined,
  };
  const watches = [1, 2].map(() => worker.hub.watch(request, sink));
  for (const watch of watches) watch.start();
  worker.turns(5);
  const [first, second] = watches.map((watch) => watch.positions());
  expect(first).toEqual(new Map([[0, worker.ends[0]]]));
  expect(second).toBe(first);
  expect(formatCursor('store', 1, first ?? new Map())).not.toBe(formatCursor('other', 1, first ?? new Map()));
});

it('the watches that await the same change share one object for their log positions', () => {
  const worker = new WatchHarness();
  let reported = 0;
  const sink = { changes: () => (reported += 1) > 0, live: () => true, ended: noop, gone: noop };
  const watches = Array.from({ length: 250 }, () => worker.hub.watch(request, sink));
  for (const watch of watches) watch.start();
  worker.turns(5);
  worker.write('a', 1);
  while (reported === 0) worker.turns(1);
  const positions = new Set(watches.map((watch) => watch.positions()));
  expect([...positions].map((position) => position.get(0)?.seq)).toEqual([6, 5]);
});

it('a held watch receives no further change, and catches up without loss when it is resumed', () => {
  const worker = new WatchHarness();
  const received: number[] = [];
  const changes: WatchSink['changes'] = (batch) =>
    received.push(...batch.map(({ version }) => version.seq)) > 0;
  const sink = { isHeld: false, changes, live: () => true, ended: noop, gone: noop };
  const watch = worker.hub.watch(request, sink);
  watch.start();
  worker.turns(5);
  for (const isHeld of [false, true, true]) {
    sink.isHeld = isHeld;
    worker.write('a', 1);
    worker.turns(10);
  }
  expect(received).toEqual([6]);
  expect(watch.positions().get(0)?.seq).toBe(6);
  sink.isHeld = false;
  watch.resume();
  worker.turns(10);
  expect(received).toEqual([6, 7, 8]);
});

it('a watch without a cursor receives no change before it is live, even if it was held', () => {
  const worker = new WatchHarness();
  let received = 0;
  const sink = {
    isHeld: true,
    changes: () => (received += 1) > 0,
    live: () => true,
    ended: noop,
    gone: noop,
  };
  // The unreachable partition keeps the watch from becoming live.
  const watch = worker.hub.watch({ ...request, partitions: [0, 1] }, sink);
  watch.start();
  worker.turns(5);
  worker.write('a', 1);
  worker.turns(10);
  sink.isHeld = false;
  watch.resume();
  worker.turns(10);
  expect(watch.positions().get(0)?.seq).toBe(6);
  expect(received).toBe(0);
});

it('the watch hub terminates only the watches that include an unreachable partition', () => {
  const worker = new WatchHarness();
  const ended: string[] = [];
  for (const [name, watched] of Object.entries({ first: [0], second: [1], both: [0, 1] })) {
    const rest = { changes: () => true, live: () => true, gone: () => undefined };
    worker.hub.watch({ ...request, partitions: watched }, { ...rest, ended: () => ended.push(name) }).start();
  }
  for (; worker.now < 20_000; worker.now += 1_000) {
    worker.committed();
    worker.turns(3);
    worker.hub.tick();
  }
  expect(ended).toEqual(['second', 'both']);
});

it('the watch hub terminates a large number of stale watches over several event loop iterations', () => {
  const worker = new WatchHarness();
  let ended = 0;
  const sink = { changes: () => true, live: () => true, gone: () => undefined, ended: () => (ended += 1) };
  for (let index = 0; index < 250; index += 1)
    worker.hub.watch({ ...request, partitions: [1] }, sink).start();
  worker.turns(3);
  worker.now = 11_000;
  worker.hub.tick();
  const progress = [1, 2, 3].map(() => {
    worker.turns(1);
    return ended;
  });
  expect(progress).toEqual([100, 200, 250]);
  expect(worker.hub.size).toBe(0);
});

it('the log positions of a stopped watch do not advance', () => {
  const worker = new WatchHarness();
  const watch = worker.hub.watch(request, { changes: () => true, live: () => true, ended: noop, gone: noop });
  watch.start();
  worker.turns(5);
  watch.stop();
  worker.write('a', 1);
  worker.turns(10);
  expect(worker.hub.positionOf(0)?.seq).toBe(6);
  expect(watch.positions().get(0)?.seq).toBe(5);
});

it('a worker reuses one subscription to a partition’s changes for successive long polls, and closes it when polling stops', () => {
  const worker = new WatchHarness();
  const sink = { changes: () => true, live: () => true, ended: () => undefined, gone: () => undefined };
  const poll = () => {
    const watch = worker.hub.watch({ ...request, confirmsLazily: true }, sink);
    watch.start();
    worker.turns(5);
    watch.stop();
  };
  for (let polls = 0; polls < 5; polls += 1) poll();
  expect(worker.feedStarts).toBe(1);
  worker.now += 6_000;
  worker.hub.tick();
  poll();
  expect(worker.feedStarts).toBe(2);
});

it('the watch hub stops reading the log while a backlog is waiting for delivery', () => {
  const worker = new WatchHarness();
  let delivered = 0;
  const changes = (batch: readonly unknown[]) => {
    worker.now += 0.25;
    return (delivered += batch.length) > 0;
  };
  const sink = { changes, live: () => true, ended: () => undefined, gone: () => undefined };
  const [watchers, writes] = [100, 20];
  for (let count = 0; count < watchers; count += 1) worker.hub.watch(request, sink).start();
  worker.turns(5);
  for (let count = 0; count < writes; count += 1) {
    worker.write('a', 1024 * 1024);
    worker.turns(2);
  }
  expect(worker.entriesRead).toBeLessThan(8);
  worker.turns(2_000);
  expect(delivered).toBe(watchers * writes);
});

it.each([
  [0, 100],
  [0.25, 2],
])(
  'if a notification takes %d ms, the watch hub notifies %i watchers per event loop iteration',
  (ms, perTurn) => {
    const worker = new WatchHarness();
    let reported = 0;
    const changes = () => {
      worker.now += ms;
      return (reported += 1) > 0;
    };
    const sink = { changes, live: () => true, ended: () => undefined, gone: () => undefined };
    for (let watchers = 0; watchers < 250; watchers += 1) worker.hub.watch(request, sink).start();
    worker.turns(5);
    worker.write('a', 100);
    for (let turns = 0; reported === 0; turns += 1) {
      expect(turns).toBeLessThan(10);
      worker.turns(1);
    }
    expect(reported).toBe(perTurn);
    worker.turns(200);
    expect(reported).toBe(250);
  },
);

it('the watch hub shares one slice among the partitions whose changes arrive together', () => {
  const worker = new WatchHarness(3);
  let reported = 0;
  const changes = () => (reported += 1) > 0;
  const sink = { changes, live: () => true, ended: () => undefined, gone: () => undefined };
  const partitions = [0, 1, 2];
  for (let count = 0; count < 90; count += 1) worker.hub.watch({ ...request, partitions }, sink).start();
  worker.turns(10);
  for (const partition of partitions) worker.write('a', 1, partition);
  const perTurn = Array.from({ length: 10 }, () => {
    reported = 0;
    worker.turns(1);
    return reported;
  });
  expect(perTurn.filter((count) => count > 0)).toEqual([100, 100, 70]);
});

it('the watch hub delivers more per iteration while it has a long backlog', () => {
  const partitions = Array.from({ length: 600 }, (_, partition) => partition);
  const worker = new WatchHarness(partitions.length);
  let reported = 0;
  const changes = () => (reported += 1) > 0;
  const sink = { changes, live: () => true, ended: () => undefined, gone: () => undefined };
  worker.hub.watch({ ...request, partitions }, sink).start();
  worker.turns(10);
  for (const partition of partitions) worker.write('a', 1, partition);
  worker.turns(2);
  expect(reported).toBe(300);
});
