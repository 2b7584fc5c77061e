// Jest environment of the slow tests. If KVORUM_TEST_DEADLINE is set, in seconds since the Unix epoch, tests that
// have not started by then are reported as skipped. A running test is never interrupted, and a block that has
// started still runs its `afterAll` hooks.
const { TestEnvironment } = require('jest-environment-node');

module.exports = class DeadlineEnvironment extends TestEnvironment {
  #deadlineMs = Number(process.env.KVORUM_TEST_DEADLINE ?? Infinity) * 1_000;
  #hasSkipped = false;

  constructor(configuration, context) {
    super(configuration, context);
    this.testPath = context.testPath;
    if (!(this.#deadlineMs > 0)) throw new Error('KVORUM_TEST_DEADLINE must be a Unix time in seconds');
  }

  handleTestEvent({ name, describeBlock, test }) {
    if (Date.now() < this.#deadlineMs) return;
    // Skipping a block also skips its `beforeAll` hooks, which start clusters.
    if (name === 'run_describe_start' && !hasErrors(describeBlock)) describeBlock.mode = 'skip';
    if (name !== 'test_start' || hasErrors(test)) return;
    test.mode = 'skip';
    if (!this.#hasSkipped)
      process.stdout.write(`Skipping slow tests after the deadline (${this.testPath})\n`);
    this.#hasSkipped = true;
  }
};

/** Returns whether a `beforeAll` hook of a test or block has failed. Skipping the test would hide the failure. */
function hasErrors(node) {
  return node.type === 'test' ? node.errors.length > 0 : node.children.some(hasErrors);
}
