// Jest reporter: prints the progress and the duration of each file as it ends, with its output and failures.
import path from 'node:path';

export default class ProgressReporter {
  #ended = 0;

  onTestResult(_test, result, { numTotalTestSuites: total }) {
    const { testFilePath, perfStats, failureMessage, console: output = [] } = result;
    this.#ended += 1;
    const count = `${this.#ended}/${total}`.padStart(2 * String(total).length + 1);
    const seconds = ((perfStats.end - perfStats.start) / 1_000).toFixed(1);
    console.log(
      `[${count}] ${failureMessage ? 'FAIL' : 'PASS'} ${path.relative('.', testFilePath)} (${seconds} s)`,
    );
    for (const { message } of output) console.log(message);
    if (failureMessage) console.log(failureMessage);
  }
}
