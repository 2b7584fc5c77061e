/**
 * Fixes the seed of the property tests, so that a failure is caused by a code change and not by chance. Set
 * another seed to explore more inputs: KVORUM_TEST_SEED=7 npm test -- ring
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.KVORUM_TEST_SEED ?? 1) });
