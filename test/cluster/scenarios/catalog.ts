/**
 * Lists all Kubernetes scenarios in execution order, with the fault injection commands that each requires.
 */
import type { Fault } from '../commands.js';
import { soak } from '../soak/scenario.js';
import type { Trial } from '../trial.js';
import { accessControl } from './access.js';
import { applications } from './applications.js';
import { backupProcedures } from './backup-procedures.js';
import { misbehavingClients } from './misbehaving-clients.js';
import { kubectlKvorum } from './command-line.js';
import { enableSecurity } from './enable-security.js';
import { keyRotation, unauthenticatedPeers } from './cluster-key.js';
import {
  brokenUpgrade,
  controlPlaneDown,
  expandVolumes,
  paused,
  rollback,
  scale,
  upgrade,
} from './planned-changes.js';
import { disasterRecovery } from './disaster-recovery.js';
import { connectApplication, tokenExpiry } from './connect-application.js';
import { documentedManifests } from './documented-manifests.js';
import { noClusterKey } from './no-cluster-key.js';
import { helmTest, install, pastedCommands, reinstall } from './installation.js';
import { readmeInstall } from './readme-install.js';
import { helmTemplate, namespaceAdministrator, subchart } from './installation-methods.js';
import { restrictedPlatform } from './restricted-platform.js';
import { apiOutage } from './api-outage.js';
import {
  colocatedOperators,
  networkPartition,
  permanentNodeLoss,
  powerLoss,
  powerLossWithOperator,
} from './node-loss.js';
import {
  concurrentDrains,
  drainEach,
  drainEachWithNetworkVolumes,
  drainOne,
  hibernation,
  lateNodeReplacement,
  nodePoolUpgrade,
  replaceWorker,
  unusedZones,
} from './node-maintenance.js';
import { misconfiguredInstall, objectsDeleted, upgradeSizes } from './convergence.js';
import { changeEveryField } from './spec-changes.js';
import { crdDowngrade } from './crd-downgrade.js';
import { operationsGuides } from './operations-guides.js';
import { operatorsKilled } from './operator-loss.js';
import { brokenPair, isolatedOperator, stalledDisk } from './partial-failures.js';
import { transactions } from './transactions.js';
import { ringAndVolumeDeleted, staleVolume, volumesSwapped } from './wrong-volumes.js';
import { podDeleted, processKilled, volumeDeleted } from './worker-loss.js';

export interface Scenario {
  /** Name that selects the scenario on the command line. */
  name: string;
  needs: Fault[];
  run: (trial: Trial) => Promise<void>;
  /**
   * Whether `--kill-operator` applies: the scenario is also meaningful while operators are killed at random.
   */
  isRepeated?: boolean;
  /** Whether the scenario runs only if the command line names it. */
  isOptional?: boolean;
}

export const scenarios: Scenario[] = [
  { name: 'install', needs: [], run: install },
  { name: 'helm-test', needs: [], run: helmTest },
  { name: 'documented-commands', needs: [], run: pastedCommands },
  { name: 'kubectl-kvorum', needs: [], run: kubectlKvorum },
  { name: 'unauthenticated-peers', needs: [], run: unauthenticatedPeers },
  { name: 'access-control', needs: [], run: accessControl },
  { name: 'pod-deleted', needs: [], run: podDeleted, isRepeated: true },
  { name: 'drain', needs: [], run: drainOne },
  { name: 'drain-each', needs: [], run: drainEach },
  { name: 'concurrent-drains', needs: [], run: concurrentDrains },
  { name: 'drain-network-volumes', needs: [], run: drainEachWithNetworkVolumes },
  { name: 'replace-worker', needs: [], run: replaceWorker },
  { name: 'hibernation', needs: [], run: hibernation },
  { name: 'transactions', needs: [], run: transactions },
  { name: 'process-killed', needs: ['NODE_EXEC'], run: processKilled, isRepeated: true },
  { name: 'volume-deleted', needs: [], run: volumeDeleted, isRepeated: true },
  { name: 'volumes-swapped', needs: [], run: volumesSwapped },
  { name: 'stale-volume', needs: ['NODE_EXEC'], run: staleVolume },
  { name: 'ring-and-volume-deleted', needs: [], run: ringAndVolumeDeleted },
  { name: 'upgrade', needs: [], run: upgrade, isRepeated: true },
  { name: 'rollback', needs: [], run: rollback },
  { name: 'misbehaving-clients', needs: [], run: misbehavingClients },
  { name: 'broken-upgrade', needs: [], run: brokenUpgrade },
  { name: 'scale', needs: [], run: scale, isRepeated: true },
  { name: 'applications', needs: ['NODE_KILL', 'NODE_START'], run: applications },
  { name: 'paused', needs: [], run: paused },
  { name: 'expand-volumes', needs: [], run: expandVolumes },
  { name: 'operators-killed', needs: ['NODE_EXEC'], run: operatorsKilled },
  { name: 'power-loss', needs: ['NODE_KILL', 'NODE_START'], run: powerLoss, isRepeated: true },
  { name: 'power-loss-with-operator', needs: ['NODE_KILL', 'NODE_START'], run: powerLossWithOperator },
  { name: 'colocated-operators', needs: ['NODE_KILL', 'NODE_START'], run: colocatedOperators },
  { name: 'network-partition', needs: ['NODE_CUT', 'NODE_HEAL'], run: networkPartition, isRepeated: true },
  { name: 'stalled-disk', needs: ['NODE_EXEC'], run: stalledDisk },
  { name: 'broken-pair', needs: ['NODE_EXEC'], run: brokenPair },
  { name: 'isolated-operator', needs: ['NODE_EXEC'], run: isolatedOperator },
  { name: 'control-plane-down', needs: ['API_STOP', 'API_START'], run: controlPlaneDown },
  { name: 'api-outage', needs: ['API_STOP', 'API_START', 'NODE_EXEC'], run: apiOutage },
  {
    name: 'permanent-node-loss',
    needs: ['NODE_KILL', 'NODE_DELETE', 'NODE_START'],
    run: permanentNodeLoss,
    isRepeated: true,
  },
  { name: 'node-pool-upgrade', needs: ['NODE_KILL', 'NODE_DELETE', 'NODE_START'], run: nodePoolUpgrade },
  {
    name: 'late-node-replacement',
    needs: ['NODE_KILL', 'NODE_DELETE', 'NODE_START'],
    run: lateNodeReplacement,
  },
  { name: 'unused-zones', needs: ['NODE_KILL', 'NODE_START'], run: unusedZones },
  { name: 'key-rotation', needs: [], run: keyRotation },
  { name: 'enable-security', needs: [], run: enableSecurity },
  { name: 'reinstall', needs: [], run: reinstall },
  { name: 'disaster-recovery', needs: [], run: disasterRecovery },
  { name: 'backup-procedures', needs: [], run: backupProcedures },
  // These install their own clusters, in other namespaces. The last also removes the main one.
  { name: 'connect-application', needs: [], run: connectApplication },
  { name: 'token-expiry', needs: [], run: tokenExpiry },
  { name: 'documented-manifests', needs: [], run: documentedManifests },
  { name: 'restricted-platform', needs: [], run: restrictedPlatform },
  { name: 'subchart', needs: [], run: subchart },
  { name: 'readme-install', needs: [], run: readmeInstall },
  { name: 'helm-template', needs: [], run: helmTemplate },
  { name: 'namespace-admin', needs: [], run: namespaceAdministrator },
  { name: 'operations-guides', needs: [], run: operationsGuides },
  { name: 'misconfigured-install', needs: [], run: misconfiguredInstall },
  { name: 'objects-deleted', needs: [], run: objectsDeleted },
  { name: 'upgrade-sizes', needs: [], run: upgradeSizes },
  { name: 'spec-changes', needs: [], run: changeEveryField },
  { name: 'no-cluster-key', needs: [], run: noClusterKey },
  {
    name: 'soak',
    needs: ['NODE_KILL', 'NODE_START', 'NODE_CUT', 'NODE_HEAL', 'NODE_EXEC', 'API_STOP', 'API_START'],
    run: soak,
    isOptional: true,
  },
  { name: 'crd-downgrade', needs: [], run: crdDowngrade },
];
