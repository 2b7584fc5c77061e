/** The largest supported cluster. The controller's memory and the workers' health checks grow with its size. */
export const maxWorkerCount = 64;

/** Maximum number of workers that the controller tracks, including temporary and departing ones. */
export const maxTrackedWorkers = 2 * maxWorkerCount;
