/** `/v1/import`: takes back what `/v1/export` has given, as it arrives. */
import type { Express, Request, Response } from 'express';
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import { json, refuseOtherMethods } from '../../../platform/http/probe-routes.js';
import { permit } from '../access/permit.js';
import type { Gate } from '../access/gate.js';
import type { Store } from '../../ports.js';
import { parseQuery, splitTarget } from '../key-path.js';
import { ComparedRows } from './compared-rows.js';
import { ImportFile } from './import-file.js';
import { GaveWay, ImportPlaces } from './import-places.js';
import { readOf } from './import-row.js';
import { PlainRows } from './plain-rows.js';
import { throttled } from './throttled-body.js';

export const importPath = '/v1/import';
export const importParameters = ['partial', 'existing', 'dryRun'];
const droppedMs = 2_000;

interface ImportServices {
  store: Store;
  limits: Limits;
  gate: Gate | null;
}

export function addImportRoute(app: Express, { store, limits, gate }: ImportServices): void {
  const places = new ImportPlaces();
  const take = async (request: Request, response: Response) => {
    const visit = permit(gate, request, { type: 'import' });
    const parameters = parseQuery(splitTarget(request.originalUrl).query, importParameters);
    const isPart = flagIn(parameters, 'partial');
    const isDryRun = flagIn(parameters, 'dryRun');
    const compared = comparing(parameters, { store, limits });
    const place = places.take();
    if (place === null)
      throw new KvorumError('overloaded', 'Nothing was applied: this worker imports too much already.');
    const sink = compared ?? new PlainRows({ store, limits });
    const file = new ImportFile({
      ...{ limits, sink, isPart },
      permit: (operation) => gate?.check(visit, { type: 'row', operation }),
      audit: (operation) => {
        const audited = isDryRun ? readOf(operation.key) : operation;
        gate?.answered(visit, { type: 'row', operation: audited }, undefined);
      },
    });
    try {
      await file.take(place.pieces(gate === null ? request : throttled(request, gate, visit)));
      const found = compared === null ? {} : { ...compared.counts, some: compared.some };
      json(response, { rows: sink.stored, ...found });
    } catch (error) {
      if (error instanceof GaveWay) throw file.interrupted('It came so slowly that others got its place');
      // Whoever sends a body reads no answer before its end, and a connection closed before that loses it.
      await dropped(request);
      // A client that disconnected during the upload is not a failure of the server.
      if (error !== request.errored) throw error;
    } finally {
      place.leave();
    }
  };
  app.put(importPath, take);
  app.post(importPath, take);
  refuseOtherMethods(app, importPath, 'PUT, POST');
}

type Parameters = ReadonlyMap<string, string>;

function flagIn(parameters: Parameters, name: string): boolean {
  const text = parameters.get(name) ?? 'false';
  if (text !== 'true' && text !== 'false')
    throw new KvorumError('malformed-query', `${name} is true or false`);
  return text === 'true';
}

/** Null: rows are stored whatever there is. */
function comparing(
  parameters: Parameters,
  services: Pick<ImportServices, 'store' | 'limits'>,
): ComparedRows | null {
  const existing = parameters.get('existing');
  const isDryRun = flagIn(parameters, 'dryRun');
  if (existing === 'keep' || existing === 'replace')
    return new ComparedRows({ ...services, existing, isDryRun });
  if (existing !== undefined) throw new KvorumError('malformed-query', 'existing is keep or replace');
  if (isDryRun) throw new KvorumError('malformed-query', 'dryRun goes with existing');
  return null;
}

/** What is left of a body, or of the time for it. */
async function dropped(request: Request): Promise<void> {
  if (request.readableEnded || request.destroyed) return;
  const ended = new Promise<void>((resolve) => void request.once('close', resolve).once('end', resolve));
  request.resume();
  await Promise.race([ended, new Promise((resolve) => setTimeout(resolve, droppedMs))]);
}
