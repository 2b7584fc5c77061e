import { describe, expect, it } from '@jest/globals';
import { latestDataFormat } from '../../../core/ring/data-format.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import {
  formatBootId,
  parseDeploymentId,
  hasCapability,
  isSameDeployment,
  localCapabilities,
} from '../../../core/protocol/model/boot-id.js';

describe('the boot ID of a worker', () => {
  it('encodes the deployment ID and capabilities', () => {
    const runId = formatBootId('3f9c', 'd7c1-77', ['cfg']);
    expect(runId).toBe('3f9c.@d7c1-77.orders.format2.ask.backup.acl.cfg');
    expect([parseDeploymentId(runId), hasCapability(runId, 'cfg')]).toEqual(['d7c1-77', true]);
  });

  it('always includes the capability flags that release 0.2.0 expects', () => {
    expect(formatBootId('3f9c', '', [])).toBe('3f9c.orders.format2.ask.backup.acl');
  });

  it('advertises the latest data format', () => {
    expect(hasCapability(formatBootId('3f9c', '', localCapabilities), `format${latestDataFormat()}`)).toBe(
      true,
    );
  });

  it('fits its wire field with the longest deployment ID and all capabilities', () => {
    const runId = formatBootId('f'.repeat(32), 'h'.repeat(64), localCapabilities);
    expect([runId.length, parseDeploymentId(runId)]).toEqual([128, 'h'.repeat(64)]);
    expect(localCapabilities.filter((ability) => !hasCapability(runId, ability))).toEqual([]);
  });

  it.each(['', '3f9c', 'cfg'])(
    'yields no deployment ID or capabilities in the legacy format (%j)',
    (runId) => {
      expect([parseDeploymentId(runId), hasCapability(runId, 'cfg')]).toEqual(['', false]);
    },
  );

  it('contains a deployment ID, which matches another only if they are equal or either is empty', () => {
    expect(isSameDeployment('a', 'a')).toBe(true);
    expect(isSameDeployment('a', 'b')).toBe(false);
    expect([isSameDeployment('a', ''), isSameDeployment('', 'b')]).toEqual([true, true]);
    disableRule('peer-matches-deployment');
    expect(isSameDeployment('a', 'b')).toBe(true);
    enableAllRules();
  });
});
