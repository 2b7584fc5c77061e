import { describe, expect, it } from '@jest/globals';
import { itemsOf } from '../../../operator/kubernetes/api/api-objects.js';

describe('a Kubernetes list response', () => {
  it('is empty when items is missing, or null as in metadata-only responses', () => {
    expect(itemsOf({})).toEqual([]);
    expect(itemsOf({ items: null })).toEqual([]);
    expect(itemsOf({ items: [{ kind: 'Node' }] })).toHaveLength(1);
  });
});
