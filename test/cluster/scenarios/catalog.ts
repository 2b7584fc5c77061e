/** All Kubernetes scenarios. Each runs in a new namespace, so their order does not matter. */
import type { Scenario } from '../scenario.js';
import { soak } from '../soak/scenario.js';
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
  scale,
  upgradeAndRollBack,
} from './planned-changes.js';
import { disasterRecovery } from './disaster-recovery.js';
import { connectApplication, tokenExpiry } from './connect-application.js';
import { documentedManifests } from './documented-manifests.js';
import { noClusterKey } from './no-cluster-key.js';
import { reinstall } from './installation.js';
import { readmeInstall, readmeInstallWithHelm3 } from './readme-install.js';
import { helmTemplate, namespaceAdministrator, subchart } from './installation-methods.js';
import { restrictedPlatform } from './restricted-platform.js';
import { apiOutage } from './api-outage.js';
import { colocatedOperators, networkPartition, permanentNodeLoss, powerLoss } from './node-loss.js';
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

export const scenarios: Scenario[] = [
  { name: 'readme-install', level: 'gate', minutes: 1, startsEmpty: true, run: readmeInstall },
  { name: 'pod-deleted', level: 'gate', minutes: 1, isRepeated: true, run: podDeleted },
  { name: 'drain', level: 'gate', minutes: 2, run: drainOne },
  {
    name: 'readme-install-helm-3',
    level: 'full',
    minutes: 1,
    needs: ['HELM_3'],
    startsEmpty: true,
    run: readmeInstallWithHelm3,
  },
  { name: 'access-control', level: 'full', minutes: 1, run: accessControl },
  { name: 'volume-deleted', level: 'full', minutes: 2, isRepeated: true, run: volumeDeleted },
  { name: 'transactions', level: 'full', minutes: 3, run: transactions },
  {
    name: 'upgrade',
    level: 'full',
    minutes: 4,
    needs: ['NEXT_IMAGE'],
    isRepeated: true,
    run: upgradeAndRollBack,
  },
  { name: 'scale', level: 'full', minutes: 3, isRepeated: true, run: scale },
  {
    name: 'power-loss',
    level: 'full',
    minutes: 2,
    needs: ['NODE_KILL', 'NODE_START'],
    isRepeated: true,
    run: powerLoss,
  },
  { name: 'stalled-disk', level: 'full', minutes: 3, needs: ['NODE_EXEC'], run: stalledDisk },
  { name: 'disaster-recovery', level: 'full', minutes: 3, startsEmpty: true, run: disasterRecovery },
  { name: 'kubectl-kvorum', level: 'nightly', minutes: 5, run: kubectlKvorum },
  { name: 'unauthenticated-peers', level: 'nightly', minutes: 2, run: unauthenticatedPeers },
  { name: 'drain-each', level: 'nightly', minutes: 4, run: drainEach },
  { name: 'concurrent-drains', level: 'nightly', minutes: 3, run: concurrentDrains },
  {
    name: 'drain-network-volumes',
    level: 'nightly',
    minutes: 4,
    startsEmpty: true,
    run: drainEachWithNetworkVolumes,
  },
  { name: 'replace-worker', level: 'nightly', minutes: 4, run: replaceWorker },
  { name: 'hibernation', level: 'nightly', minutes: 2, run: hibernation },
  {
    name: 'process-killed',
    level: 'nightly',
    minutes: 2,
    needs: ['NODE_EXEC'],
    isRepeated: true,
    run: processKilled,
  },
  { name: 'volumes-swapped', level: 'nightly', minutes: 3, run: volumesSwapped },
  { name: 'stale-volume', level: 'nightly', minutes: 2, needs: ['NODE_EXEC'], run: staleVolume },
  { name: 'ring-and-volume-deleted', level: 'nightly', minutes: 2, run: ringAndVolumeDeleted },
  { name: 'misbehaving-clients', level: 'nightly', minutes: 5, run: misbehavingClients },
  { name: 'broken-upgrade', level: 'nightly', minutes: 4, run: brokenUpgrade },
  {
    name: 'applications',
    level: 'nightly',
    minutes: 8,
    needs: ['NODE_KILL', 'NODE_START', 'NEXT_IMAGE'],
    run: applications,
  },
  { name: 'paused', level: 'nightly', minutes: 2, run: paused },
  { name: 'expand-volumes', level: 'nightly', minutes: 2, run: expandVolumes },
  {
    name: 'operators-killed',
    level: 'nightly',
    minutes: 9,
    needs: ['NODE_EXEC', 'NEXT_IMAGE'],
    run: operatorsKilled,
  },
  {
    name: 'colocated-operators',
    level: 'nightly',
    minutes: 4,
    needs: ['NODE_KILL', 'NODE_START'],
    run: colocatedOperators,
  },
  {
    name: 'network-partition',
    level: 'nightly',
    minutes: 3,
    needs: ['NODE_CUT', 'NODE_HEAL'],
    isRepeated: true,
    run: networkPartition,
  },
  { name: 'broken-pair', level: 'nightly', minutes: 3, needs: ['NODE_EXEC'], run: brokenPair },
  { name: 'isolated-operator', level: 'nightly', minutes: 2, needs: ['NODE_EXEC'], run: isolatedOperator },
  {
    name: 'control-plane-down',
    level: 'nightly',
    minutes: 3,
    needs: ['API_STOP', 'API_START'],
    run: controlPlaneDown,
  },
  {
    name: 'api-outage',
    level: 'nightly',
    minutes: 7,
    needs: ['API_STOP', 'API_START', 'NODE_EXEC'],
    run: apiOutage,
  },
  {
    name: 'permanent-node-loss',
    level: 'nightly',
    minutes: 5,
    needs: ['NODE_KILL', 'NODE_DELETE', 'NODE_START'],
    isRepeated: true,
    run: permanentNodeLoss,
  },
  {
    name: 'node-pool-upgrade',
    level: 'nightly',
    minutes: 12,
    needs: ['NODE_KILL', 'NODE_DELETE', 'NODE_START'],
    run: nodePoolUpgrade,
  },
  {
    name: 'late-node-replacement',
    level: 'nightly',
    minutes: 8,
    needs: ['NODE_KILL', 'NODE_DELETE', 'NODE_START'],
    run: lateNodeReplacement,
  },
  {
    name: 'unused-zones',
    level: 'nightly',
    minutes: 5,
    needs: ['NODE_KILL', 'NODE_START'],
    run: unusedZones,
  },
  { name: 'key-rotation', level: 'nightly', minutes: 6, run: keyRotation },
  { name: 'enable-security', level: 'nightly', minutes: 9, run: enableSecurity },
  { name: 'reinstall', level: 'nightly', minutes: 3, run: reinstall },
  { name: 'backup-procedures', level: 'nightly', minutes: 8, startsEmpty: true, run: backupProcedures },
  { name: 'connect-application', level: 'nightly', minutes: 8, startsEmpty: true, run: connectApplication },
  { name: 'token-expiry', level: 'nightly', minutes: 13, startsEmpty: true, run: tokenExpiry },
  { name: 'documented-manifests', level: 'nightly', minutes: 7, startsEmpty: true, run: documentedManifests },
  { name: 'restricted-platform', level: 'nightly', minutes: 2, startsEmpty: true, run: restrictedPlatform },
  { name: 'subchart', level: 'nightly', minutes: 1, startsEmpty: true, run: subchart },
  { name: 'helm-template', level: 'nightly', minutes: 1, startsEmpty: true, run: helmTemplate },
  { name: 'namespace-admin', level: 'nightly', minutes: 1, startsEmpty: true, run: namespaceAdministrator },
  {
    name: 'operations-guides',
    level: 'nightly',
    minutes: 12,
    needs: ['NEXT_IMAGE'],
    startsEmpty: true,
    run: operationsGuides,
  },
  {
    name: 'misconfigured-install',
    level: 'nightly',
    minutes: 5,
    startsEmpty: true,
    run: misconfiguredInstall,
  },
  { name: 'objects-deleted', level: 'nightly', minutes: 3, startsEmpty: true, run: objectsDeleted },
  {
    name: 'upgrade-sizes',
    level: 'nightly',
    minutes: 4,
    needs: ['NEXT_IMAGE'],
    startsEmpty: true,
    run: upgradeSizes,
  },
  {
    name: 'spec-changes',
    level: 'nightly',
    minutes: 15,
    needs: ['NEXT_IMAGE'],
    startsEmpty: true,
    run: changeEveryField,
  },
  { name: 'no-cluster-key', level: 'nightly', minutes: 2, startsEmpty: true, run: noClusterKey },
  { name: 'crd-downgrade', level: 'nightly', minutes: 3, startsEmpty: true, run: crdDowngrade },
  {
    name: 'soak',
    level: 'soak',
    minutes: 40,
    needs: ['NODE_KILL', 'NODE_START', 'NODE_CUT', 'NODE_HEAL', 'NODE_EXEC', 'API_STOP', 'API_START'],
    startsEmpty: true,
    run: soak,
  },
];
