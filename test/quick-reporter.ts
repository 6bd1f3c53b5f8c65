// The output of `npm test`: a dot for each file, the failures, the totals, and what did not run.

import { MinimalReporter, type TestModule } from "vitest/node";
import { testFiles } from "./test-files.ts";

/** A file that takes longer is named, so that it can be moved out of the quick tests. */
const SLOW_FILE_MS = 30_000;

export default class QuickReporter extends MinimalReporter {
  override onTestModuleEnd(file: TestModule): void {
    this.ctx.logger.outputStream.write(file.ok() ? "." : "\n");
    super.onTestModuleEnd(file);
  }

  override onTestRunEnd(...result: Parameters<MinimalReporter["onTestRunEnd"]>): void {
    const [files] = result;
    this.log();
    super.onTestRunEnd(...result);
    for (const file of files) {
      const { duration } = file.diagnostic();
      if (duration < SLOW_FILE_MS) continue;
      this.log(`Slow: ${file.relativeModuleId} took ${Math.round(duration / 1000)} s`);
    }
    for (const [reason, count] of countSkipped(files)) this.log(`Skipped ${count}: ${reason}`);
    const total = testFiles().length;
    this.log(`This quick run covered ${files.length} of ${total} test files. It skipped the slower tests: storage, search,
most cluster faults, comparisons with Redis, browsers, other runtimes and the simulator.
  npm run test:all   runs all unit and system tests (about 20 minutes)
  .ci/run --full     runs everything, and installs the programs that it needs (Debian or Ubuntu)`);
  }
}

/** Returns the number of skipped tests for each reason. */
function countSkipped(files: readonly TestModule[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const file of files) {
    for (const test of file.children.allTests()) {
      const result = test.result();
      if (result.state !== "skipped") continue;
      const reason = result.note ?? `tests of ${file.relativeModuleId}`;
      counts.set(reason, (counts.get(reason) ?? 0) + 1);
    }
  }
  return counts;
}
