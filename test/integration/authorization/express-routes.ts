/** Compares the routes that an Express application has registered with the entries of a matrix. */
import type { HttpRequest } from './secured-api.js';

interface Layer {
  route?: { path: string | RegExp; methods: Record<string, boolean> };
  handle: { stack?: Layer[] };
  match(path: string): boolean;
}

/** The methods with which every route is probed. */
export const methods = ['GET', 'PUT', 'POST', 'PATCH', 'DELETE', 'OPTIONS'];

export function pathOf({ target }: HttpRequest): string {
  return target.replace(/\?.*/, '');
}

function routeLayers(stack: readonly Layer[]): Layer[] {
  return stack.flatMap((layer) => (layer.route ? [layer] : routeLayers(layer.handle.stack ?? [])));
}

/** Returns the routes of an application that none of the requests reaches, as `METHOD path`. */
export function routesWithoutEntry(app: unknown, requests: readonly HttpRequest[]): string[] {
  const layers = routeLayers((app as { router: { stack: Layer[] } }).router.stack);
  if (layers.length === 0) throw new Error('found no routes in the application');
  return layers.flatMap((layer) => {
    const used = requests.filter((request) => layer.match(pathOf(request))).map(({ method }) => method);
    const declared = Object.keys(layer.route?.methods ?? {}).map((method) => method.toUpperCase());
    // `app.all` registers every method. The matrix checks that methods without an entry are rejected.
    const isCatchAll = methods.every((method) => declared.includes(method));
    const missing = isCatchAll && used.length > 0 ? [] : declared.filter((method) => !used.includes(method));
    return missing.map((method) => `${method} ${String(layer.route?.path)}`);
  });
}
