/**
 * A `Tracer` based on the OpenTelemetry SDK, which exports spans in batches with OTLP over HTTP. Spans that
 * cannot be sent in time are dropped, so that an unavailable collector does not affect the cluster.
 */
import {
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Context,
  type Span,
  type Tracer as LibraryTracer,
} from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { isTraceparent, type ActiveSpan, type Tracer, type TracerOptions } from './tracer.js';

const maxQueuedSpans = 4_096;
const exportIntervalMs = 1_000;
const sendTimeoutMs = 5_000;
const kinds = { server: SpanKind.SERVER, client: SpanKind.CLIENT, internal: SpanKind.INTERNAL } as const;

export class OpenTelemetryTracer implements Tracer {
  private readonly provider: TracerProvider;
  private readonly tracer: LibraryTracer;

  constructor({ endpoint, ratio, service, instance }: TracerOptions & { endpoint: string }) {
    const exporter = new OTLPTraceExporter({ url: endpoint, timeoutMillis: sendTimeoutMs });
    const batching = { maxQueueSize: maxQueuedSpans, scheduledDelayMillis: exportIntervalMs };
    this.provider = new TracerProvider({
      resource: resourceFromAttributes({ 'service.name': service, 'service.instance.id': instance }),
      sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(ratio) }),
      spanProcessors: [new BatchSpanProcessor({ exporter, ...batching })],
    });
    this.tracer = this.provider.getTracer('kvorum');
  }

  start(name: string, kind: keyof typeof kinds, parent: string, startedAtMs: number): ActiveSpan {
    const options = { kind: kinds[kind], startTime: toWallMs(startedAtMs) };
    return toActiveSpan(this.tracer.startSpan(name, options, parseParent(parent)));
  }

  async close(): Promise<void> {
    await this.provider.shutdown();
  }
}

function toActiveSpan(span: Span): ActiveSpan {
  const { traceId, spanId, traceFlags } = span.spanContext();
  return {
    traceparent: `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`,
    end(endedAtMs, attributes, failure = '') {
      span.setAttributes(attributes);
      if (failure !== '') span.setStatus({ code: SpanStatusCode.ERROR, message: failure });
      span.end(toWallMs(endedAtMs));
    },
  };
}

function parseParent(parent: string): Context {
  if (!isTraceparent(parent)) return ROOT_CONTEXT;
  const [, traceId = '', spanId = '', flags = ''] = parent.split('-');
  const traceFlags = Number.parseInt(flags, 16) & TraceFlags.SAMPLED;
  return trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId, traceFlags, isRemote: true });
}

function toWallMs(monotonicMs: number): number {
  return performance.timeOrigin + monotonicMs;
}
