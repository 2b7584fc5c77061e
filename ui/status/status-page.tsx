/** Root component of the status page. On a standby operator, shows how to reach the active one instead. */
import { clusterSummary, hasStatusSnapshot } from './cluster-state.js';
import { EventList } from './event-list.js';
import { Header } from './header.js';
import { LatencyChart } from './latency-chart.js';
import { RingDiagram } from './ring-diagram.js';
import { OperationList } from './operation-list.js';
import { WorkerTable } from './worker-table.js';

export function StatusPage() {
  if (!hasStatusSnapshot.value) return <Header />;
  if (clusterSummary.value.condition === 'standby') {
    return (
      <>
        <Header />
        <main>
          <Standby />
        </main>
      </>
    );
  }
  return (
    <>
      <a class="skip" href="#workers">
        Skip to the workers
      </a>
      <Header />
      <main class="parts">
        <LatencyChart />
        <RingDiagram />
        <WorkerTable />
        <OperationList />
        <EventList />
      </main>
    </>
  );
}

function Standby() {
  const { active, controller } = clusterSummary.value;
  return (
    <section class="card standby" aria-labelledby="standby-title">
      <h2 id="standby-title">This operator is on standby</h2>
      <p>
        {active === '' ? 'Another pod' : active} is the active operator; {controller} takes over if it fails.
        To open the active status page, run:
      </p>
      <pre tabindex={0} role="region" aria-label="Command that shows the page of the active operator">
        kubectl port-forward pod/{active === '' ? 'POD' : active} 7400:8081
      </pre>
    </section>
  );
}
