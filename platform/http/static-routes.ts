/**
 * Serves a web UI with a strict Content Security Policy: it cannot load resources from other origins, run
 * injected scripts or be framed.
 */
import type { IRouter, Request, Response } from 'express';
import { loadStaticAssets, type StaticAsset, type StaticAssetSource } from './static-assets.js';

const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');

/** Security headers for all responses that belong to a web UI. */
export const uiSecurityHeaders = {
  'Content-Security-Policy': contentSecurityPolicy,
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
};

/** Registers the route for a UI's static files. `paths` must match all of their URL paths. */
export function serveStaticAssets(router: IRouter, paths: RegExp, page: StaticAssetSource): void {
  let files: ReadonlyMap<string, StaticAsset> | null = null;
  router.get(paths, (request, response, next) => {
    files ??= loadStaticAssets(page);
    const file = files.get(request.path);
    if (file === undefined) next();
    else sendFile(request, response, file);
  });
}

function sendFile(request: Request, response: Response, file: StaticAsset): void {
  response.set({ ...uiSecurityHeaders, ETag: file.entityTag, 'Cache-Control': 'no-cache' });
  const known = request.get('If-None-Match')?.split(',') ?? [];
  if (known.some((tag) => tag.trim().replace(/^W\//, '') === file.entityTag)) response.status(304).end();
  else response.set('Content-Type', file.contentType).send(file.content);
}
