/**
 * The tracing interface. It is independent of the OpenTelemetry SDK, so a process without tracing never loads
 * that library.
 */

export type Attributes = Record<string, string | number | boolean>;

export interface Tracer {
  /**
   * Starts a span. Times are in milliseconds on this process's monotonic clock.
   *
   * @param parent - The W3C `traceparent` of the parent span; '' starts a new trace.
   */
  start(
    name: string,
    kind: 'server' | 'client' | 'internal',
    parent: string,
    startedAtMs: number,
  ): ActiveSpan;
  /** Flushes pending spans and shuts down the exporter. */
  close(): Promise<void>;
}

export interface ActiveSpan {
  /** The W3C `traceparent` for child spans, in this or another process. */
  readonly traceparent: string;
  /** Ends the span. A non-empty `failure` sets its status to error, with that message. */
  end(endedAtMs: number, attributes: Attributes, failure?: string): void;
}

const form = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/;

/** Whether `text` is a valid W3C Trace Context `traceparent`. Version `ff` and all-zero IDs are invalid. */
export function isTraceparent(text: string): boolean {
  return form.test(text) && !text.startsWith('ff') && !/^..-0{32}|-0{16}-..$/.test(text);
}

export interface TracerOptions {
  /** URL of an OTLP/HTTP traces receiver; null disables tracing. */
  endpoint: string | null;
  /** Sampling ratio, from 0 to 1, for traces that start in this process. */
  ratio: number;
  service: string;
  instance: string;
}
