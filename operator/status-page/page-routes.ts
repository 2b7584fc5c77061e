/** Read-only HTTP routes of the status page: its static files and the event stream that updates it. */
import express, { type Response, type Router } from 'express';
import { uiSecurityHeaders, serveStaticAssets } from '../../platform/http/static-routes.js';
import type { SseClients } from './sse-clients.js';

export const eventStreamPath = '/page/stream';

/** Location of the status page's static files. */
export const statusPageAssets = {
  path: '/',
  directory: 'page/',
  style: 'live.css',
  bundle: 'ui/status/main.js',
};
/** Matches the URL paths that belong to the status page. */
export const statusPagePaths = /^\/(page\/.*)?$/;
const idLengthMax = 100;

/**
 * Creates the Express router that serves the status page's static files and event stream. If too many
 * browsers are already connected to the stream, `reject` is called to send the error response.
 */
export function createStatusPageRouter(viewers: SseClients, reject: (response: Response) => void): Router {
  const router = express.Router();
  router.get(eventStreamPath, (request, response) => {
    response.set(uiSecurityHeaders);
    const { after } = request.query;
    const lastEventId = request.get('Last-Event-ID') ?? (typeof after === 'string' ? after : '');
    if (!viewers.accept(request, response, lastEventId.slice(0, idLengthMax))) reject(response);
  });
  serveStaticAssets(router, statusPagePaths, statusPageAssets);
  return router;
}
