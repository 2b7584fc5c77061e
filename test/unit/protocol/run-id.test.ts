import { describe, expect, it } from '@jest/globals';
import { newestFormat } from '../../../core/ring/data-format.js';
import { breakRule, mendRules } from '../../../core/rules.js';
import { formatRunId, homeOfRun, isAble, isSameHome, ownAbilities } from '../../../core/protocol/run-id.js';

describe('the run ID', () => {
  it('encodes the deployment ID and capabilities', () => {
    const runId = formatRunId('3f9c', 'd7c1-77', ['cfg']);
    expect(runId).toBe('3f9c.@d7c1-77.orders.format2.ask.backup.acl.cfg');
    expect([homeOfRun(runId), isAble(runId, 'cfg')]).toEqual(['d7c1-77', true]);
  });

  it('always advertises the capabilities that release 0.2.0 checks', () => {
    expect(formatRunId('3f9c', '', [])).toBe('3f9c.orders.format2.ask.backup.acl');
  });

  it('advertises the latest data format', () => {
    expect(isAble(formatRunId('3f9c', '', ownAbilities), `format${newestFormat()}`)).toBe(true);
  });

  it('fits its wire field with the longest deployment ID and all capabilities', () => {
    const runId = formatRunId('f'.repeat(32), 'h'.repeat(64), ownAbilities);
    expect([runId.length, homeOfRun(runId)]).toEqual([128, 'h'.repeat(64)]);
    expect(ownAbilities.filter((ability) => !isAble(runId, ability))).toEqual([]);
  });

  it.each(['', '3f9c', 'cfg'])(
    'yields no deployment ID or capabilities in the legacy format (%j)',
    (runId) => {
      expect([homeOfRun(runId), isAble(runId, 'cfg')]).toEqual(['', false]);
    },
  );

  it('distinguishes deployment IDs and treats an empty one as matching any', () => {
    expect(isSameHome('a', 'a')).toBe(true);
    expect(isSameHome('a', 'b')).toBe(false);
    expect([isSameHome('a', ''), isSameHome('', 'b')]).toEqual([true, true]);
    breakRule('peer-matches-deployment');
    expect(isSameHome('a', 'b')).toBe(true);
    mendRules();
  });
});
