// Jest global teardown: stops the shared cluster if a suite has started it.
export default function teardown() {
  return globalThis.stopSharedCluster();
}
