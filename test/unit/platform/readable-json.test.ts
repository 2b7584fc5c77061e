import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { formatReadableJson } from '../../../platform/http/readable-json.js';

describe('JSON for a terminal', () => {
  it('puts each member, and each object in an array, on its own line', () => {
    const workers = [
      { id: 'worker-1', url: 'http://127.0.0.1:7401' },
      { id: 'worker-2', replicas: [1, 2] },
    ];
    expect(formatReadableJson({ phase: 'fully replicated', awaited: 'nothing', workers, numbers: [1, 2] }))
      .toBe(`{
  "phase":"fully replicated",
  "awaited":"nothing",
  "workers":[
    {"id":"worker-1","url":"http://127.0.0.1:7401"},
    {"id":"worker-2","replicas":[1,2]}
  ],
  "numbers":[1,2]
}
`);
  });

  it('uses a single line for short values', () => {
    expect(formatReadableJson({ status: 'ok' })).toBe('{"status":"ok"}\n');
    expect(formatReadableJson({})).toBe('{}\n');
  });

  it('is equivalent to the output of JSON.stringify', async () => {
    const withoutNull = (_name: string, value: unknown) => value ?? undefined;
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue()), (value) => {
        expect(JSON.parse(formatReadableJson(value))).toEqual(JSON.parse(JSON.stringify(value)));
        expect(JSON.parse(formatReadableJson(value, withoutNull))).toEqual(
          JSON.parse(JSON.stringify(value, withoutNull)),
        );
      }),
    );
  });
});
