/** Caches the PersistentVolumes of the workers. They are read by name, because a watch would return all volumes. */
import type { Volume, VolumeClaim } from './api/api-objects.js';
import { isNotFound, type ClusterContext } from './api/api-transport.js';
import { persistentVolumePath } from './api/resource-paths.js';

const refreshMs = 60_000;

export class VolumeCache {
  /** The volumes that have been read, by name. Null means that the volume does not exist. */
  readonly volumes = new Map<string, Volume | null>();
  private readonly readAt = new Map<string, number>();

  constructor(private readonly options: ClusterContext) {}

  /** Starts to read the volumes of `claims` that have not been read recently, and discards all others. */
  update(claims: readonly VolumeClaim[]): void {
    const now = this.options.timers.now();
    const names = new Set(claims.map(({ spec }) => spec?.volumeName ?? ''));
    for (const cache of [this.volumes, this.readAt])
      for (const name of cache.keys()) if (!names.has(name)) cache.delete(name);
    for (const name of names) {
      if (name === '' || now - (this.readAt.get(name) ?? -Infinity) < refreshMs) continue;
      this.readAt.set(name, now);
      void this.read(name);
    }
  }

  private async read(name: string): Promise<void> {
    const response = await this.options.transport.request({
      method: 'GET',
      path: persistentVolumePath(name),
    });
    if (response.type === 'done') this.volumes.set(name, response.body as Volume);
    else if (isNotFound(response, name)) this.volumes.set(name, null);
  }
}
