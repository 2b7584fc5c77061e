/**
 * Implements `ApiTransport` with the Kubernetes client library, which provides the server address,
 * certificates, tokens and HTTP client. The caller supplies paths and JSON bodies. The library's typed API is
 * not used because it drops unknown fields, and its roughly one thousand modules double the operator's memory
 * use.
 */
import { IsomorphicFetchHttpLibrary, RequestContext, Watch, type KubeConfig } from '@kubernetes/client-node';
import { tryParseJson } from '../../../core/json.js';
import {
  toApiResponse,
  type ApiResponse,
  type ApiRequest,
  type ApiTransport,
  type WatchEvent,
  type WatchHandler,
} from './api-transport.js';

const requestTimeoutMs = 10_000;
/**
 * Time after which the API server is asked to close a watch, in seconds. The caller then reopens the watch.
 * The value must be below 30, because the client library aborts a watch that is idle for 30 seconds.
 */
const watchSeconds = 25;
const metadataList = 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io';

export class ClientTransport implements ApiTransport {
  private readonly http = new IsomorphicFetchHttpLibrary();

  constructor(private readonly config: KubeConfig) {}

  async request(request: ApiRequest): Promise<ApiResponse> {
    const { method, path, query = {}, body, metadataOnly = false, timeoutMs = requestTimeoutMs } = request;
    const { accept = metadataOnly ? metadataList : 'application/json' } = request;
    try {
      const context = new RequestContext(`${this.config.getCurrentCluster()?.server ?? ''}${path}`, method);
      for (const [name, value] of Object.entries(query)) context.setQueryParam(name, value);
      context.setHeaderParam('accept', accept);
      if (body !== undefined) {
        context.setHeaderParam('content-type', request.contentType ?? 'application/json');
        context.setBody(JSON.stringify(body));
      }
      context.setSignal(AbortSignal.timeout(timeoutMs));
      await this.config.applySecurityAuthentication(context);
      const response = await this.http.send(context).toPromise();
      return toApiResponse(response.httpStatusCode, parseBody(await response.body.text()));
    } catch (error) {
      return { type: 'unanswered', reason: describeError(error) };
    }
  }

  watch(path: string, query: Record<string, string>, handler: WatchHandler): () => void {
    let isClosed = false;
    // Run handlers outside the library's callback, which swallows exceptions.
    const defer = (run: () => void) => {
      queueMicrotask(() => {
        if (!isClosed) run();
      });
    };
    const onEvent = (type: string, object: unknown) => {
      if (typeof object !== 'object' || object === null) return;
      defer(() => handler.event({ type: type as WatchEvent['type'], object }));
    };
    const onEnd = (error: unknown) => {
      defer(() => {
        isClosed = true;
        if (error === null) handler.ended(200, 'ended');
        else handler.ended((error as { statusCode?: number }).statusCode ?? 0, describeError(error));
      });
    };
    const watchQuery = { ...query, timeoutSeconds: watchSeconds };
    const call = new Watch(this.config).watch(path, watchQuery, onEvent, onEnd);
    call.catch(onEnd);
    return () => {
      isClosed = true;
      void call.then((connection) => connection.abort()).catch(() => undefined);
    };
  }
}

/** Parses a response body as JSON, falling back to the raw text (for example, a proxy's error page). */
function parseBody(text: string): unknown {
  const body = tryParseJson(text);
  return body === undefined ? text : body;
}

/** Formats an error with its chain of causes, because 'fetch failed' is uninformative without them. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code } = error as NodeJS.ErrnoException;
  const own = error.message === '' ? (code ?? error.name) : error.message;
  return error.cause === undefined ? own : `${own}: ${describeError(error.cause)}`;
}
