import { describe, expect, it } from '@jest/globals';
import { apiListItems } from '../../../operator/kubernetes/api/api-objects.js';

describe('a Kubernetes list response', () => {
  it('is empty when items is missing, or null as in metadata-only responses', () => {
    expect(apiListItems({})).toEqual([]);
    expect(apiListItems({ items: null })).toEqual([]);
    expect(apiListItems({ items: [{ kind: 'Node' }] })).toHaveLength(1);
  });
});
