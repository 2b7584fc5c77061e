/** The real HTTP server, routes and service of one simulated worker process. */
import type { Duplex } from 'node:stream';
import { partitionOf } from '../../../core/ring/hash.js';
import { LatencyHistory } from '../../../core/status-snapshot/latency-history.js';
import { createApi, type Api } from '../../../node/rest/api.js';
import type { KvBackend, WatchSink } from '../../../node/ports.js';
import { createWorkerProbes } from '../../../node/telemetry/status/status-providers.js';
import type { Logger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { formatVersion } from '../checkers/history.js';
import { SimulationFailure } from '../scheduler.js';
import type { WorkerRun } from '../worker-node.js';
import type { World } from '../world.js';
import { VirtualRuntime } from './virtual-runtime.js';

export class WorkerApi {
  private readonly api: Api;

  constructor(
    private readonly world: World,
    private readonly run: WorkerRun,
  ) {
    const { process, name, worker } = run;
    const random = world.random.derive(`API of ${run.identity.bootId}`);
    const runtime = new VirtualRuntime(world.scheduler, process.machine, random, (callback) =>
      process.enter(callback),
    );
    process.runInContext = (callback) => runtime.run(callback);
    const notSimulated = () => {
      throw new Error('the status endpoints are not simulated');
    };
    const probes = createWorkerProbes({
      worker,
      isLeaving: () => false,
      isPolicyMissing: () => false,
      tls: { mode: 'none', isCertificateMissing: false },
    });
    this.api = createApi({
      workerId: name,
      store: this.store(),
      memory: worker.memory,
      statusProviders: {
        ring: () => worker.ring(),
        status: notSimulated,
        explain: notSimulated,
        activity: notSimulated,
      },
      probes: world.profile.applications.isAlwaysReady === true ? { ...probes, ready: () => null } : probes,
      isUnfit: () => worker.unfitReason() !== null,
      authorizer: world.access.authorizerOf(run),
      limits: world.profile.limits,
      clock: process.machine,
      logger: this.logger(),
      metrics: new Metrics(),
      latency: new LatencyHistory(),
    });
  }

  /** Accepts a connection. Must be called inside the process. */
  accept(socket: Duplex): void {
    this.api.server.emit('connection', socket);
  }

  /** Returns the gateway with the page size of this seed, callable also from promise callbacks. */
  private store(): KvBackend {
    const { gateway, process } = this.run;
    const { scheduler, profile } = this.world;
    const inProcess = (call: () => void) => {
      if (process.isRunning) {
        call();
        return;
      }
      // The HTTP layer would turn a failed check into a 500.
      try {
        process.enter(call);
      } catch (error) {
        scheduler.abort(error);
      }
    };
    const resuming =
      <Result>(done: (result: Result) => void) =>
      (result: Result) => {
        scheduler.expectMicrotasks();
        done(result);
      };
    const { pageRows, pageBytes } = profile.applications;
    return {
      write: (operation, done) => inProcess(() => gateway.write(operation, resuming(done))),
      read: (operation, done) => inProcess(() => gateway.read(operation, resuming(done))),
      history: (query, done) => inProcess(() => gateway.history(query, resuming(done))),
      list: (query, done) => {
        const page = {
          limit: Math.min(query.limit, pageRows),
          bytesMax: Math.min(query.bytesMax, pageBytes),
        };
        inProcess(() => gateway.list({ ...query, ...page }, resuming(done)));
      },
      watch: (request, sink) => gateway.watch(request, this.checkedSink(sink)),
      ring: () => gateway.ring(),
    };
  }

  /** Checks that each change is committed when it is delivered, which the applications cannot know. */
  private checkedSink(sink: WatchSink): WatchSink {
    const { invariants, profile, scheduler } = this.world;
    return {
      changes: (changes) => {
        for (const { key, version } of profile.losesMost ? [] : changes) {
          if (invariants.isCommitted(partitionOf(key, profile.partitions), version)) continue;
          const reason = `${this.run.name} delivered ${formatVersion(version)} before it was committed`;
          scheduler.abort(new SimulationFailure('watch', reason));
        }
        return sink.changes(changes);
      },
      live: () => sink.live(),
      gone: () => sink.gone(),
      ended: () => sink.ended(),
    };
  }

  /** Returns a logger that fails the seed when the HTTP layer reports an exception. */
  private logger(): Logger {
    const ignore = () => undefined;
    const error: Logger['error'] = (message, fields) => {
      if (fields?.reason === undefined) return;
      const failure = new SimulationFailure(
        'exception',
        `${this.run.name}: ${message}: ${JSON.stringify(fields)}`,
      );
      this.world.scheduler.abort(failure);
      // After a fatal error, the caller would exit the real process.
      throw failure;
    };
    const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error };
    return logger;
  }
}
