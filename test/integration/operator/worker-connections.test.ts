/**
 * Tests the controller's connections to workers over real sockets.
 *
 * @level gate
 */
import { createServer } from 'node:net';
import { afterEach, describe, expect, it } from '@jest/globals';
import { healthyReport } from '../../support/healthy-report.js';
import { workerReportCodec, type WorkerReport } from '../../../core/protocol/messages/control-message.js';
import { helloCodec } from '../../../core/protocol/messages/peer-message.js';
import { encode } from '../../../core/protocol/wire/wire.js';
import { TcpWorkerConnections } from '../../../operator/network/tcp-worker-connections.js';
import { SystemClock } from '../../../platform/time/clock.js';
import { EndOfTickScheduler } from '../../../platform/time/end-of-tick.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { clusterKeyTls } from '../../../platform/stream/transport.js';
import { preamble } from '../../../platform/stream/frame-parser.js';
import { createStreamSettings } from '../../../platform/stream/framed-stream.js';
import { StreamMetrics } from '../../../platform/stream/stream-metrics.js';
import {
  closeAll,
  closeLater,
  framed,
  helloOf,
  host,
  logger,
  members,
  startWorker,
} from '../peers/peer-fixture.js';
import { testKeys } from '../../support/cluster-keys.js';
import { until } from '../../support/until.js';
import { Listener } from '../../../platform/admission/listener.js';

afterEach(closeAll);

describe('connections between the controller and workers', () => {
  function startController(id: string) {
    const reports: { worker: string; report: WorkerReport; via: string | null }[] = [];
    const connected: { worker: string; storeId: string }[] = [];
    const disconnected: string[] = [];
    const options = {
      self: {
        role: 'controller' as const,
        deploymentId: '',
        clusterId: 'c1',
        id,
        storeId: '',
        bootCount: 0,
        bootId: 'r',
        pid: 1,
      },
      keys: testKeys,
      settings: createStreamSettings(
        { maxPeerQueueBytes: 1_000_000, peerIdleTimeoutMs: 1_500 },
        new SystemClock(),
        new EndOfTickScheduler(),
      ),
      connectTimeoutMs: 500,
      helloTimeoutMs: 3_000,
      logger,
      metrics: new StreamMetrics(new Metrics()),
    };
    const links = new TcpWorkerConnections(options, () => ({
      workerConnected: (worker, { storeId }) => connected.push({ worker, storeId }),
      workerDisconnected: (worker) => disconnected.push(worker),
      workerReport: (worker, report, via) => reports.push({ worker, report, via }),
    }));
    closeLater(() => links.close());
    return { links, reports, connected, disconnected };
  }

  const probed: WorkerReport = {
    type: 'probed',
    health: healthyReport,
    nonce: 4,
    storeId: 's',
    bootCount: 1,
  };

  it('carry controller requests and worker reports, including those relayed by another worker', async () => {
    const worker = await startWorker('m');
    const { links, reports, connected, disconnected } = startController('k1');
    links.connect(members(worker));
    await until('the link', () => connected.length === 1);
    expect(connected[0]).toEqual({ worker: 'm', storeId: 'store-m' });
    expect(worker.inbox.controllers).toEqual(['k1']);
    expect(links.pidOf('m')).toBe(4_321);
    links.send('m', { type: 'probe', nonce: 4 });
    links.sendThrough('m', 'n', { type: 'reportAll' });
    await until('requests', () => worker.inbox.requests.length === 2);
    expect(worker.inbox.requests[0]).toEqual({ type: 'probe', nonce: 4 });
    expect(worker.inbox.requests[1]).toMatchObject({ type: 'relay', worker: 'n' });
    worker.controllers.send('k1', probed);
    const payload = encode(workerReportCodec, probed);
    worker.controllers.send('k1', { type: 'relayed', worker: 'n', payload: Uint8Array.of(99) });
    worker.controllers.send('k1', { type: 'relayed', worker: 'n', payload });
    await until('reports', () => reports.length === 2);
    expect(reports).toEqual([
      { worker: 'm', report: probed, via: null },
      { worker: 'n', report: probed, via: 'm' },
    ]);
    worker.stop();
    await until('the end', () => disconnected.length === 1);
    expect(links.pidOf('m')).toBe(null);
  });

  it('let two controllers connect to one worker, and close the old connection when a controller reconnects', async () => {
    const worker = await startWorker('m');
    const [one, two, again] = [startController('k1'), startController('k2'), startController('k1')];
    one.links.connect(members(worker));
    two.links.connect(members(worker));
    await until('both', () => worker.inbox.controllers.length === 2);
    again.links.connect(members(worker));
    await until('the replaced one', () => one.disconnected.length > 0);
    expect(two.disconnected).toEqual([]);
  });

  /**
   * Starts a fake worker that responds to each Hello after `answerMs`. `taken` counts the accepted
   * connections.
   */
  async function slowWorker(id: string, answerMs: number) {
    const seen = { id, port: 0, taken: 0 };
    const response = Buffer.concat([preamble('stream'), framed(encode(helloCodec, helloOf({ id })))]);
    const { server } = new Listener({
      tls: clusterKeyTls(testKeys),
      onTls: ({ socket }) => setTimeout(() => socket.write(response), answerMs),
      onPlaintext: ({ socket }) => socket.destroy(),
    });
    server.on('connection', () => (seen.taken += 1));
    await new Promise<void>((resolve) => server.listen(0, host, resolve));
    closeLater(() => server.close());
    const address = server.address();
    seen.port = typeof address === 'object' && address !== null ? address.port : 0;
    return seen;
  }

  it('wait longer for the handshake than for the TCP connection, because the worker may be slow', async () => {
    const slow = await slowWorker('s', 1_000);
    const { links, connected } = startController('k1');
    links.connect(members(slow));
    await until('the link', () => connected.length === 1);
    expect(slow.taken).toBe(1);
  });

  it('do not time out merely because the event loop of the controller was blocked', async () => {
    const worker = await slowWorker('s', 0);
    const { links, connected } = startController('k1');
    links.connect(members(worker));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
    await until('the link', () => connected.length === 1);
    expect(worker.taken).toBe(1);
  });

  it('distinguish a dead process from an unresponsive one', async () => {
    const worker = await startWorker('m');
    const stalled = createServer();
    await new Promise<void>((resolve) => stalled.listen(0, host, resolve));
    closeLater(() => stalled.close());
    const address = stalled.address();
    const stalledPort = typeof address === 'object' && address !== null ? address.port : 0;
    const gone = await startWorker('g');
    gone.stop();
    const { links } = startController('k1');
    links.connect(members(worker, { id: 'g', port: gone.port }, { id: 's', port: stalledPort }));
    const probe = (id: string) =>
      new Promise<string>((resolve) => {
        links.probe(id, 2_000, resolve);
      });
    expect(await Promise.all(['m', 'g', 's', 'unknown'].map(probe))).toEqual([
      'answered',
      'refused',
      'silent',
      'silent',
    ]);
    await until('the link', () => worker.inbox.controllers.length === 1);
    expect(worker.inbox.controllers).toEqual(['k1']);
  });
});
