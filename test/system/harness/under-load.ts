/** Runs client load against a real cluster during a fault, and checks that the history is linearizable. */
import { expect } from '@jest/globals';
import { checkVersions } from '../../simulation/checkers/version-witness.js';
import { sleep } from './cluster.js';
import type { Recorder } from './recorder.js';

const clientCount = 8;
/** Minimum duration and number of acknowledged writes, both before and after the fault. */
const restMs = 1_000;
const minWrites = 25;

export interface Load {
  recorder: Recorder;
  urls: string[];
  keys: string[];
}

/** Runs clients before, during and after `act`, then checks their history. */
export async function underLoad({ recorder, urls, keys }: Load, act: () => Promise<void>): Promise<void> {
  let stopped = false;
  const clients = Array.from({ length: clientCount }, () => recorder.clientLoop(urls, keys, () => stopped));
  const steadyLoad = () => Promise.all([sleep(restMs), recorder.moreWrites(minWrites)]);
  try {
    await steadyLoad();
    await act();
    await steadyLoad();
  } finally {
    stopped = true;
    await Promise.all(clients);
  }
  expect(checkVersions(recorder.history)).toBeUndefined();
}
