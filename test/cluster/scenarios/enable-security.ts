/**
 * Scenario: enables authentication and TLS under load by the documented procedure, then disables them again.
 * Clients switch to TLS and tokens while both modes are accepted. In between, the certificate and the cluster
 * key are rotated.
 */
import { pause, waitFor } from '../commands.js';
import type { Trial } from '../trial.js';
import { rotateClusterKey } from './cluster-key.js';

const spreadMsMax = 240_000;
/** Time allowed for kubelets to propagate a changed Secret to the pods, and for every worker to reload it. */
const certificateSpreadMs = 120_000;

export function enableSecurity(trial: Trial): Promise<void> {
  return trial.underLoad(
    'auth and TLS enabled, then disabled',
    { failsNothing: true, retries: 1 },
    async () => {
      const { kubernetes } = trial;
      const { namespace, release } = kubernetes;
      const load = await trial.loadOnSomeNode();
      const faultAt = performance.now();
      const reach = async (auth: string, tls: string, reason: string) => {
        await trial.helmUpgrade([
          ...['--set', `cluster.clients.auth=${auth}`],
          ...['--set', `cluster.clients.tls=${tls}`],
        ]);
        await waitFor(`auth ${auth}, tls ${tls}`, spreadMsMax, async () => {
          const found = await kubernetes.condition('Secured');
          const isOver = found?.reason === reason && (await kubernetes.isFullyReplicated());
          return isOver ? true : undefined;
        });
      };
      await reach('permissive', 'optional', 'ClientAuthNotEnforced');
      await waitFor('a client using TLS', spreadMsMax, async () => {
        await load.setProtocol(`${release}.${namespace}`);
        return true;
      });
      await reach('enforce', 'required', 'AuthAndTLSEnforced');
      await kubernetes.kubectl(['delete', 'secret', `${release}-tls`]);
      await pause(certificateSpreadMs);
      await rotateClusterKey(kubernetes);
      await reach('permissive', 'optional', 'ClientAuthNotEnforced');
      await load.setProtocol();
      await reach('disabled', 'none', 'ClientAuthNotEnforced');
      return { faultAt };
    },
  );
}
