/**
 * Generates a Prometheus configuration for a local cluster started with `npm start`. On Kubernetes, targets
 * are discovered instead (see manifests/monitoring). They have the same labels in both cases.
 */
import { stringify } from 'yaml';

export interface LocalCluster {
  /** The controller's port. Workers use the following ports. */
  port: number;
  workers: number;
  /** Scrape and rule evaluation interval, as a Prometheus duration. */
  interval: string;
  /** Path of the rules file, relative to the configuration. */
  rulesFile: string;
}

export function localConfiguration({ port, workers, interval, rulesFile }: LocalCluster): string {
  const place = { namespace: 'local', cluster: 'kvorum' };
  const target = (offset: number, component: string, instance: string) => ({
    targets: [`127.0.0.1:${port + offset}`],
    labels: { ...place, component, instance },
  });
  const ordinals = Array.from({ length: workers }, (_, index) => index + 1);
  return stringify({
    global: { scrape_interval: interval, scrape_timeout: interval, evaluation_interval: interval },
    rule_files: [rulesFile],
    scrape_configs: [
      {
        job_name: 'kvorum',
        static_configs: [
          target(0, 'operator', 'controller'),
          ...ordinals.map((ordinal) => target(ordinal, 'worker', `worker-${ordinal}`)),
        ],
      },
    ],
  });
}
