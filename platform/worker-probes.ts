/** The Kubernetes probes of a worker pod. The operator configures them, and the fault benchmark emulates them. */
export const workerProbes = {
  // The startup probe is generous because syncing a large log after a crash can be slow.
  startup: { path: '/startupz', periodSeconds: 1, timeoutSeconds: 2, failureThreshold: 600 },
  liveness: { path: '/livez', periodSeconds: 5, timeoutSeconds: 3, failureThreshold: 6 },
  readiness: { path: '/readyz', periodSeconds: 1, timeoutSeconds: 2, failureThreshold: 2 },
};

export type WorkerProbe = typeof workerProbes.readiness;
