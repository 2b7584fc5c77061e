/**
 * Serves the data browser, a web UI for viewing and editing keys. Its static files contain no data and need
 * no token. It accesses keys through the API like any other client.
 */
import type { Express } from 'express';
import { addGetRoute, sendJson, rejectOtherMethods } from '../../../platform/http/probe-routes.js';
import { serveStaticAssets } from '../../../platform/http/static-routes.js';

export const dataBrowserPath = '/ui/';

export const dataBrowserAssets = {
  path: dataBrowserPath,
  directory: '',
  style: 'data.css',
  bundle: 'ui/data-browser/main.js',
};

/** Adds the routes of the data browser web UI. `statusPageUrl` is null if no status page is configured. */
export function addDataBrowser(app: Express, statusPageUrl: string | null): void {
  // A relative redirect also works behind a proxy.
  app.get('/ui', (_request, response) => response.redirect(308, 'ui/'));
  addGetRoute(app, `${dataBrowserPath}links.json`, (_request, response) =>
    sendJson(response, { livePage: statusPageUrl }),
  );
  serveStaticAssets(app, /^\/ui\//, dataBrowserAssets);
  rejectOtherMethods(app, dataBrowserPath);
}
