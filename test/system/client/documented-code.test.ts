import { afterAll, describe, expect, it } from '@jest/globals';
import { compileFaults, documentsWithCode, pasteCode, removePasted } from './documented-code.js';

afterAll(removePasted);

describe('the TypeScript in the documentation', () => {
  it('compiles', () => {
    const files = documentsWithCode.flatMap((document) => pasteCode(document));
    expect(files.length).toBeGreaterThan(5);
    expect(compileFaults(files)).toEqual([]);
  }, 120_000);
});
