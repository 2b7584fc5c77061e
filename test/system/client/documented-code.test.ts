/** @level gate */
import { afterAll, describe, expect, it } from '@jest/globals';
import { compileErrors, documentsWithCode, writeExamples, removeExamples } from './documented-code.js';

afterAll(removeExamples);

describe('the TypeScript in the documentation', () => {
  it('compiles', () => {
    const files = [...documentsWithCode, 'docs/tutorials/shop.md'].flatMap((document) =>
      writeExamples(document),
    );
    expect(files.length).toBeGreaterThan(5);
    expect(compileErrors(files)).toEqual([]);
  }, 120_000);
});
