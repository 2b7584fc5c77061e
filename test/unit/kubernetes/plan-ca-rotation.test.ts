import { describe, expect, it } from '@jest/globals';
import { planCaRotation, type ServingState } from '../../../operator/kubernetes/plans/plan-ca-rotation.js';
import { createCa, issueCertificate } from '../../../platform/tls/built-in-ca.js';

const now = Date.parse('2026-03-01T00:00:00Z');
const dayMs = 86_400_000;
const overlapMs = 300_000;
const hosts = ['kv'];
const [a, b, c] = [createCa('A', now), createCa('B', now), createCa('C', now)];
const [ofA, ofB] = [issueCertificate(a, hosts, now), issueCertificate(b, hosts, now)];
const expiredOfA = issueCertificate(a, hosts, now - 366 * dayMs);
const both = b.cert + a.cert;
const [recently, longAgo] = [now - overlapMs + 1, now - overlapMs];

describe('planCaRotation, with B as the current CA', () => {
  it.each<[string, ServingState, string | undefined, string | undefined]>([
    ['no certificate', { cert: '', key: '', bundle: '', publishedAt: null }, 'renew', b.cert],
    ['a current certificate', { ...ofB, bundle: b.cert, publishedAt: longAgo }, undefined, undefined],
    ['a missing bundle', { ...ofB, bundle: 'garbage', publishedAt: null }, 'add', b.cert],
    ['a certificate of A', { ...ofA, bundle: a.cert, publishedAt: longAgo }, 'add', both],
    ['an unpublished bundle', { ...ofA, bundle: both, publishedAt: null }, undefined, undefined],
    ['the first overlap', { ...ofA, bundle: both, publishedAt: recently }, undefined, undefined],
    ['the end of the first overlap', { ...ofA, bundle: both, publishedAt: longAgo }, 'switch', both],
    ['the second overlap', { ...ofB, bundle: both, publishedAt: recently }, undefined, undefined],
    ['the end of the second overlap', { ...ofB, bundle: both, publishedAt: longAgo }, 'remove', b.cert],
    ['an expired certificate of A', { ...expiredOfA, bundle: a.cert, publishedAt: null }, 'renew', both],
    [
      'an unfinished rotation from A to C',
      { ...ofA, bundle: c.cert + a.cert, publishedAt: longAgo },
      'add',
      b.cert + c.cert + a.cert,
    ],
  ])('handles %s', (_name, serving, type, bundle) => {
    const step = planCaRotation({ authority: b, serving, hosts, overlapMs, now });
    expect([step?.type, step?.bundle]).toEqual([type, bundle]);
  });
});
