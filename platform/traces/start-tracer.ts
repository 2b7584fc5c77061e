/**
 * Creates the tracer, or returns null if no endpoint is configured. The OpenTelemetry SDK is loaded only if
 * needed.
 */
import type { Tracer, TracerOptions } from './tracer.js';

export async function startTracer(options: TracerOptions): Promise<Tracer | null> {
  const { endpoint } = options;
  if (endpoint === null) return null;
  const { OpenTelemetryTracer } = await import('./open-telemetry-tracer.js');
  return new OpenTelemetryTracer({ ...options, endpoint });
}
