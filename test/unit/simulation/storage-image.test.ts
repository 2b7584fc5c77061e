/**
 * Tests that an image of a simulated disk includes log corruption that no start has detected yet.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { entry } from '../../integration/local-store/entries.js';
import { Random } from '../../simulation/random.js';
import { ModelEngine } from '../../simulation/storage/model-engine.js';
import { SqliteEngine } from '../../simulation/storage/sqlite-engine.js';
import type { StorageEngine } from '../../simulation/storage/storage-engine.js';

const newStoreId = () => '0123456789ab';

describe.each([
  ['model', () => new ModelEngine(defaultLimits, newStoreId)],
  ['SQLite', () => new SqliteEngine(defaultLimits, 'cluster', newStoreId)],
])('an image of the %s engine', (_name, create: () => StorageEngine) => {
  const start = (engine: StorageEngine, bootId: string) => engine.open({ worker: 'w1', bootId });

  function engineWithEntry(): StorageEngine {
    const engine = create();
    start(engine, 'first');
    const epochStarts = [{ epoch: 1, firstSeq: 1 }];
    engine.execute([
      { type: 'promise', partition: 0, epoch: 1 },
      { type: 'sync', partition: 0, epoch: 1, cutTo: 0, epochStarts, entries: [entry(1, 1)], snapshot: null },
    ]);
    return engine;
  }

  it('restores an intact log after it was corrupted', () => {
    const engine = engineWithEntry();
    const image = engine.image();
    expect(engine.corruptLog(new Random(1))).toBe(0);
    engine.restore(image);
    expect(engine.corruptPartitions()).toEqual([]);
    start(engine, 'second');
    expect(engine.logView(0)?.lostLog).toBe(false);
  });

  it('restores a corrupt log after the corruption was detected', () => {
    const engine = engineWithEntry();
    expect(engine.corruptLog(new Random(1))).toBe(0);
    const image = engine.image();
    start(engine, 'second');
    engine.restore(image);
    expect(engine.corruptPartitions()).toEqual([0]);
    start(engine, 'third');
    expect(engine.logView(0)?.lostLog).toBe(true);
  });
});
