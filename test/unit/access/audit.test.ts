/**
 * Tests the audit log: the recorded fields, the omission of tokens and values, and the reporting of dropped
 * records.
 */
import { describe, expect, it } from '@jest/globals';
import type { KvorumError } from '../../../core/errors.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import type { AuthContext } from '../../../node/rest/auth/authorizer.js';
import type { ApiRequest } from '../../../node/rest/request-types.js';
import { createGetCommand } from '../../../node/service/operations/get.js';
import { AuditLog } from '../../../platform/access/audit-log.js';
import type { AuditLevel, AuthMode } from '../../../platform/access/auth-mode.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';

const token = generateToken();
const key = Buffer.from('shop/1');
const range = { start: Buffer.from('shop/'), end: Buffer.from('shop0') };
const visit = { authorization: `Bearer ${token}`, requestId: 'order-1', address: '10.0.0.7' };
const put: ApiRequest = {
  ...{ type: 'put', key, value: Buffer.from('secret'), contentType: '', idempotencyKey: '' },
  condition: { type: 'ifNoneMatch', versions: null },
  expiry: null,
  waitMs: null,
};

function audited(level: AuditLevel, mode: AuthMode = 'enforce') {
  const lines: string[] = [];
  const output = { backlogBytes: 0, write: (line: string) => void lines.push(line) };
  const gate = new PolicyAuthorizer({ isInternal: () => false, audit: new AuditLog(level, output, () => 0) });
  const grant = { name: 'shop', subjects: [{ tokenSha256: hashToken(token) }] };
  const rules = [{ keys: ['shop/*'], verbs: ['read', 'write'] as const }];
  gate.adopt({ mode, grants: [{ ...grant, rules, limits: null }], issuers: [] });
  const request = (call: ApiRequest, from: AuthContext = visit) => {
    const requested = { ...from };
    try {
      gate.check(requested, call);
      gate.start(requested, call, 0);
      gate.complete(requested, call, 201);
      return 'performed';
    } catch (error) {
      return (error as KvorumError).code;
    }
  };
  const read = () => lines.splice(0).map((line) => JSON.parse(line) as Record<string, unknown>);
  return { gate, output, request, read };
}

describe('the audit log', () => {
  it('returns to the startup level when the policy no longer sets one', () => {
    const { gate, request, read } = audited('denied');
    for (const audit of ['none', undefined] as const) {
      gate.adopt({ mode: 'enforce', audit, grants: [], issuers: [] });
      request(put);
    }
    expect(read()).toMatchObject([{ audit: 'denied' }]);
  });

  it('records the identity, verb and key of a write', () => {
    const { request, read } = audited('writes');
    request(put);
    const subject = expect.stringMatching(/^shop via the token with the hash [\da-f]{8}…$/) as unknown;
    const time = '1970-01-01T00:00:00.000Z';
    const line = { time, audit: 'allowed', subject, verb: 'write', key: 'shop/1', status: 201 };
    expect(read()).toEqual([{ ...line, requestId: 'order-1', address: '10.0.0.7' }]);
  });

  it.each([
    ['none', 0, 0],
    ['denied', 0, 2],
    ['writes', 1, 2],
    ['all', 2, 2],
  ] as const)('at level %s has %d lines for a write and %d for denied requests', (level, done, denied) => {
    const { request, read } = audited(level);
    request(put);
    expect(read().length).toBe(done);
    request({ type: 'deleteRange', range });
    request(put, { ...visit, authorization: 'Bearer x' });
    const lines = read();
    expect(lines.length).toBe(denied);
    if (denied > 0)
      expect(lines).toMatchObject([
        { audit: 'denied', verb: 'delete', prefix: 'shop/', status: 403 },
        {
          audit: 'denied',
          subject: expect.stringContaining('the token with the hash') as unknown,
          verb: 'write',
          key: 'shop/1',
          status: 401,
        },
      ]);
  });

  it('never contains a token or a value', () => {
    const { request, read } = audited('all');
    request(put);
    request(put, { ...visit, authorization: `Bearer ${generateToken()}` });
    expect(JSON.stringify(read())).not.toMatch(/kv_|secret/);
  });

  it('records the requests that permissive mode allows but enforcement would deny', () => {
    const { gate, request, read } = audited('denied', 'permissive');
    request({ type: 'deleteRange', range });
    request(put, { ...visit, authorization: null });
    request(put);
    expect(read()).toMatchObject([
      { audit: 'would-deny', subject: expect.stringContaining('shop via') as unknown, status: 403 },
      { audit: 'would-deny', subject: 'anonymous', status: 401 },
    ]);
    expect(gate.permissiveDenials).toEqual({ unauthenticated: 1, forbidden: 1, limited: 0 });
  });

  it('drops records of denied requests, but not of successful writes, when its output cannot keep up', () => {
    const { request, read, output } = audited('writes');
    output.backlogBytes = 2 * 1024 * 1024;
    request({ type: 'deleteRange', range });
    request({ type: 'deleteRange', range });
    request(put);
    request(put);
    expect(read().map(({ audit, droppedLines }) => [audit, droppedLines])).toEqual([
      ['allowed', 2],
      ['allowed', undefined],
    ]);
  });

  it.each([
    ['denied', 'performed'],
    ['writes', 'overloaded'],
    ['all', 'overloaded'],
  ] as const)(
    'at the level %s with a full backlog, reports writes as %s and serves reads',
    (level, result) => {
      const { gate, request, output } = audited(level);
      output.backlogBytes = 17 * 1024 * 1024;
      const get = createGetCommand(key);
      expect([request(put), request({ type: 'import' }), request(get)]).toEqual([
        result,
        result,
        'performed',
      ]);
      expect(gate.delayMs(visit) > 0).toBe(result === 'overloaded');
      output.backlogBytes = 0;
      expect(request(put)).toBe('performed');
    },
  );
});
