import { expect, it } from '@jest/globals';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import { decode, u32 } from '../../../core/protocol/wire/wire.js';
import { PeerRpc } from '../../../node/cluster/coordinator/peer-rpc.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { createBudget } from '../../support/memory-budget.js';

function setUp() {
  const sent: PeerMessage[] = [];
  const send = (_peer: string, message: PeerMessage) => void sent.push(message);
  const clock = new ManualTimers();
  const memory = createBudget({}, clock);
  const rpc = new PeerRpc({ bootId: 'boot', clock, memory, send, isConnected: () => true });
  rpc.register('number', 2 ** 20, (body, response) => {
    decode(u32, body);
    response(body);
  });
  rpc.register('change', 2 ** 20, () => undefined);
  const request = (id: number, kind: string, body: Uint8Array) =>
    rpc.peerMessage('b', { type: 'rpcRequest', id, kind, body, deadlineMs: 1_000 });
  const results = () =>
    sent.map((message) => (message.type === 'rpcResponse' ? message.result : message.type));
  return { clock, memory, request, results };
}

it('a worker rejects malformed peer RPCs without counting them toward its limit of concurrent RPCs', () => {
  const { request, results } = setUp();
  for (let id = 0; id < 1_000; id += 1) request(id, 'number', new Uint8Array(3));
  request(1_000, 'number', new Uint8Array(4));
  expect(new Set(results().slice(0, 1_000))).toEqual(new Set(['unknownKind']));
  expect(results()[1_000]).toBe('answered');
});

it('a worker limits pending peer RPCs separately for each RPC kind', () => {
  const { clock, memory, request, results } = setUp();
  for (let id = 0; id < 1_000; id += 1) request(id, 'change', new Uint8Array(0));
  clock.advance(2_000);
  memory.tick();
  request(1_000, 'number', new Uint8Array(4));
  expect(new Set(results().slice(0, -1))).toEqual(new Set(['overloaded']));
  expect(results().length).toBeLessThan(1_000);
  expect(results().at(-1)).toBe('answered');
});
