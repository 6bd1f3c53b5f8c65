// A vitest reporter for what the JSON report omits. It writes two files next to that report, where
// tools/count.mjs finds them: <name>.errors has the errors outside all tests, and <name>.diffs has
// the differences between the expected and the received values of failed tests.
import { appendFileSync, writeFileSync } from "node:fs";

const describe = (error) => error.message + (error.cause ? `\n${describe(error.cause)}` : "");

export default class FailureDetails {
  #path;

  onInit({ config }) {
    this.#path = config.outputFile.json.replace(/\.json$/, "");
  }

  onTestCaseResult(test) {
    const { state, errors } = test.result();
    for (const { diff } of state === "failed" ? errors : []) {
      if (!diff) continue;
      const line = JSON.stringify({ file: test.module.moduleId, title: test.name, diff });
      appendFileSync(`${this.#path}.diffs`, `${line}\n`);
    }
  }

  onTestRunEnd(_files, errors) {
    if (errors.length > 0) writeFileSync(`${this.#path}.errors`, errors.map(describe).join("\n"));
  }
}
