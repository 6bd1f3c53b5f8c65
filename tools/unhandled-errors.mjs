// A vitest reporter for the errors outside all tests, which the JSON report omits. It writes them
// next to that report, as <name>.errors, where tools/count.mjs finds them.
import { writeFileSync } from "node:fs";

const describe = (error) => error.message + (error.cause ? `\n${describe(error.cause)}` : "");

export default class UnhandledErrors {
  #path;

  onInit({ config }) {
    this.#path = config.outputFile.json.replace(/\.json$/, ".errors");
  }

  onTestRunEnd(_files, errors) {
    if (errors.length > 0) writeFileSync(this.#path, errors.map(describe).join("\n"));
  }
}
