/** The negotiation of protocol versions, capabilities and deployment IDs in the handshake. */
import { afterEach, describe, expect, it } from '@jest/globals';
import { helloCodec } from '../../../core/protocol/messages/peer-message.js';
import { localProtocolVersions, negotiateProtocolVersion } from '../../../core/protocol/model/negotiation.js';
import { encode, WireError } from '../../../core/protocol/wire/wire.js';
import { latestDataFormat } from '../../../core/ring/data-format.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import {
  encodeHandshakeHello,
  encodeRedactedHandshakeHello,
  parseHandshakeHello,
  validateHandshakeHello,
} from '../../../platform/stream/handshake.js';

const boot = { storeId: 's', bootCount: 1, bootId: 'r', pid: 0 };
const self = { role: 'worker', clusterId: 'c', deploymentId: 'here', id: 'a', ...boot } as const;
const peer = parseHandshakeHello(encodeHandshakeHello({ ...self, id: 'b' }, null));
const { max } = localProtocolVersions;

afterEach(enableAllRules);

it.each([
  [{ min: 1, max: 2 }, null],
  [{ min: 2, max: 3 }, 3],
  [{ min: 4, max: 4 }, 4],
  [{ min: 1, max: 9 }, 5],
  [{ min: 6, max: 9 }, null],
  [{ min: 5, max: 3 }, null],
])('protocol versions 3 to 5 and %j negotiate %j on both sides', (other, version) => {
  const own = { min: 3, max: 5 };
  expect([negotiateProtocolVersion(own, other), negotiateProtocolVersion(other, own)]).toEqual([
    version,
    version,
  ]);
});

describe('a handshake', () => {
  it('advertises the latest data format', () => {
    expect(peer.capabilities).toContain(`format${latestDataFormat()}`);
  });

  it('may have unknown capabilities and additional fields if it comes from a later release', () => {
    const later = { ...peer, protocolVersions: { min: max, max: max + 1 }, capabilities: ['unknown'] };
    const hello = parseHandshakeHello(Uint8Array.of(...encode(helloCodec, later), 7));
    expect([hello.protocolVersion, validateHandshakeHello(self, hello)]).toEqual([max, null]);
    expect(() => parseHandshakeHello(Uint8Array.of(...encode(helloCodec, peer), 7))).toThrow(WireError);
  });

  it('without a common protocol version is rejected with both ranges', () => {
    const payload = encode(helloCodec, { ...peer, protocolVersions: { min: 90, max: 91 } });
    expect(() => parseHandshakeHello(payload)).toThrow(
      `the peer supports versions 90 to 91, and this process supports version ${max}`,
    );
  });

  it('discloses the protocol versions, but not the deployment ID, to a rejected peer', () => {
    const redacted = parseHandshakeHello(encodeRedactedHandshakeHello(self));
    expect(redacted).toMatchObject({ protocolVersions: localProtocolVersions, deploymentId: '' });
  });

  it('is rejected if both processes have a deployment ID and the IDs differ', () => {
    const check = (own: string, other: string) =>
      validateHandshakeHello({ ...self, deploymentId: own }, { ...peer, deploymentId: other });
    expect([check('a', 'a'), check('a', ''), check('', 'b')]).toEqual([null, null, null]);
    expect(check('a', 'b')).toBe('deployment_mismatch');
    disableRule('peer-matches-deployment');
    expect(check('a', 'b')).toBeNull();
  });
});
