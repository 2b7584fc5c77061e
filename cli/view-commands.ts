/** `status` and `explain`: what fails, what it waits for, and the next command to type. */
import { KvorumError, UnavailableError } from '../client/index.js';
import type { AgentFetch } from './agent-fetch.js';
import { usualController } from './controller-place.js';
import type { ControllerOptions } from './controller-place.js';
import type { Ending } from './exit-codes.js';
import {
  backupFindings,
  controllerAway,
  explainFindings,
  isUsable,
  isWritable,
  statusFindings,
} from './findings.js';
import type { ExplainView, Finding, RestartsView, StatusView } from './findings.js';
import type { StorePlace } from './kubernetes/store-place.js';
import { tableOf, writeData, writeJson } from './output.js';
import { endpointsOf, fetchOf, isUsualStore, urlOf } from './store-options.js';
import type { StoreOptions } from './store-options.js';
import { argumentText } from './value-source.js';
import { readView } from './view.js';

const statusPath = '/v1/status';

export async function status(options: ControllerOptions): Promise<Ending> {
  const { view, findings: found, restarts } = await readStatus(options);
  const findings = [...found, ...(restarts === null ? [] : backupFindings(restarts, view))];
  if (options.output === 'json') {
    const known = restarts === null ? {} : { restarts: restarts.workers, backup: restarts.backup };
    await writeJson({ ...view, findings, ...known });
  } else {
    const safe = new Map(restarts?.workers.map((worker) => [worker.id, worker.safe ? 'safe' : 'not now']));
    const rows = view.workers.map(({ id, url, state, primaries, replicas }) => [
      ...[id, url, state],
      ...[String(primaries), String(replicas), safe.get(id) ?? ''],
    ]);
    const titles = ['WORKER', 'URL', 'STATE', 'PRIMARIES', 'REPLICAS', restarts === null ? '' : 'RESTART'];
    const { backup } = restarts ?? {};
    const newest = backup?.state === 'good' ? `${backup.text}\n` : '';
    const summary = restarts === null ? '' : `\n${restarts.summary}\n${newest}`;
    const table = `${tableOf([titles, ...rows])}${summary}`;
    await writeData(`${view.phase}, as ${view.seenBy} sees it\n\n${table}${textOf(findings)}`);
  }
  return isUsable(view) ? 'done' : 'no';
}

interface Seen {
  view: StatusView;
  findings: Finding[];
  /** Null where the controller does not say. */
  restarts: RestartsView | null;
}

/** The controller knows more; where it is away, or nobody says where it is, a worker tells what it sees. */
async function readStatus(options: ControllerOptions): Promise<Seen> {
  // A silent controller leaves time for the workers.
  const timeout = options.timeout / 2;
  const given = options.controller ?? (isUsualStore(options) ? usualController : undefined);
  const findings: Finding[] = [];
  if (given !== undefined) {
    const controller = urlOf(given);
    try {
      const fetch = fetchOf(options);
      const { view } = await readView<StatusView>([controller], statusPath, timeout, fetch);
      const restarts = await readRestarts(() => Promise.resolve([controller]), timeout, fetch);
      return { view, findings: statusFindings(view), restarts };
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      findings.push(controllerAway(controller));
    }
  }
  const { place } = options;
  const { view } = await readView<StatusView>(endpointsOf(options), statusPath, timeout, fetchOf(options));
  const restarts = place === undefined ? null : await readRestarts(place.controllers, timeout, place.fetch);
  return { view, findings: [...findings, ...statusFindings(view).map(asTyped(place))], restarts };
}

/** Of several controllers one is active, and only that one knows. */
async function readRestarts(
  controllers: () => Promise<string[]>,
  timeout: number,
  fetch?: AgentFetch,
): Promise<RestartsView | null> {
  try {
    return (await readView<RestartsView>(await controllers(), '/v1/safety', timeout, fetch)).view;
  } catch (error) {
    // The controller is unreachable.
    if (error instanceof KvorumError) return null;
    throw error;
  }
}

export async function explain(key: string, options: StoreOptions): Promise<Ending> {
  const target = `/v1/explain?key=${encodeURIComponent(argumentText(key))}`;
  const { place, timeout } = options;
  const { view } = await readView<ExplainView>(endpointsOf(options), target, timeout, fetchOf(options));
  const findings = explainFindings(view).map(asTyped(place));
  if (options.output === 'json') {
    await writeJson({ ...view, findings });
  } else {
    const rows = view.voters.map(({ id, url = '', reachable, lag }) => [
      ...[id, url, id === view.primary ? 'primary' : 'backup', reachable ? 'yes' : 'NO'],
      lag === undefined ? '' : String(lag),
    ]);
    const table = tableOf([['COPY', 'URL', 'ROLE', 'REACHABLE', 'ENTRIES BEHIND'], ...rows]);
    const place = `${JSON.stringify(view.key)} lies in partition ${view.partition}, as ${view.seenBy} sees it`;
    await writeData(`${place}\n\n${table}${textOf(findings)}`);
  }
  return isWritable(view) ? 'done' : 'no';
}

/** The next command has to reach the same store. */
function asTyped(place: StorePlace | undefined): (finding: Finding) => Finding {
  return (finding) => (place === undefined ? finding : { ...finding, next: place.typed(finding.next) });
}

function textOf(findings: readonly Finding[]): string {
  return findings
    .map(({ fails, awaits, next }) => `\nfails:  ${fails}\nawaits: ${awaits}\nnext:   ${next}\n`)
    .join('');
}
