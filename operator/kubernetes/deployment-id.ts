/**
 * Determines the deployment ID, which on Kubernetes is the UID of the namespace. The ID distinguishes this
 * cluster from one that is started elsewhere from copies of its volumes.
 *
 * The ID is read once, before any objects are applied. It is part of the workers' pod template, so changing
 * it later would restart all workers.
 */
import { describeApiFailure, isNotFound, hasErrorStatus, type ClusterContext } from './api/api-transport.js';
import { uidOf, type ApiObject } from './api/api-objects.js';
import { namespacePath } from './api/resource-paths.js';

export class DeploymentIdResolver {
  /**
   * The deployment ID; '' if the operator cannot read the namespace, and null until it has been determined.
   */
  private deploymentId: string | null = null;

  constructor(private readonly context: ClusterContext) {}

  async read(): Promise<string | null> {
    if (this.deploymentId !== null) return this.deploymentId;
    const { transport, namespace, warn } = this.context;
    const response = await transport.request({ method: 'GET', path: namespacePath(namespace) });
    if (response.type === 'done') {
      const uid = uidOf(response.body as ApiObject);
      if (uid !== '') this.deploymentId = uid;
    } else if (hasErrorStatus(response, 403) || isNotFound(response, namespace)) {
      this.deploymentId = '';
      const advice =
        'a clone of this cluster could connect to its workers; upgrade the chart to grant the permission';
      warn('cannot read the namespace', { reason: describeApiFailure(response), advice });
    }
    return this.deploymentId;
  }
}
