/** Measures for how long the worst input of each route blocks the event loop of any process. */
import { behaviors, send } from '../abuse/behaviors.js';
import { MonitoredCluster } from '../abuse/monitored-cluster.js';
import { routeCases } from '../abuse/route-cases.js';
import { roundRobin } from '../harness/indexing.js';
import { defineScenario, text } from '../harness/scenario.js';
import { sleep } from '../harness/timing.js';
import { check } from '../report/table.js';

/** Half of the delay of a heartbeat at which the controller suspects a worker. */
const pauseMsMax = 500;

export const routePauses = defineScenario({
  name: 'route-pauses',
  summary: 'longest event loop pause for the worst input of each route',
  options: { routes: text('measure only the routes that contain this text') },
  async run({ routes }, harness) {
    const monitored = await MonitoredCluster.start(harness);
    const rows = [];
    await monitored.takePeaks();
    for (const route of routeCases().filter(({ title }) => title.includes(routes))) {
      const client = { url: roundRobin(monitored.listeners[route.listener], 0), stall: () => sleep(0) };
      const worst = { route: route.title, 'worst input': '', 'CPU ms': 0, 'elapsed ms': 0 };
      const record = async (input: string) => {
        for (const { name, peak } of await monitored.takePeaks()) {
          if (peak === null) throw new Error(`${name} exited during ${route.title}, ${input}`);
          if (peak.cpuMs > worst['CPU ms'])
            Object.assign(worst, { 'worst input': input, 'CPU ms': peak.cpuMs });
          worst['elapsed ms'] = Math.max(worst['elapsed ms'], peak.elapsedMs);
        }
      };
      for (const request of [route.largestResponse, ...route.largestRequests]) {
        const { status } = await send(client, request);
        await record(`${request.name} (${status})`);
      }
      await behaviors.pipelining(client, route);
      // Work that continues after the client has left must not count for the next route.
      await sleep(0.25);
      await record('pipelining');
      rows.push(harness.logRow(worst));
    }
    rows.sort((a, b) => b['CPU ms'] - a['CPU ms']);
    return {
      tables: [
        { title: 'Longest pause', rows, note: 'Each time includes up to 10 ms between two samples.' },
        {
          title: 'Targets',
          rows: [check('longest pause, ms of CPU time', rows[0]?.['CPU ms'] ?? null, { atMost: pauseMsMax })],
        },
      ],
    };
  },
});
