// The randomized test of the whole system. tools/whole-system.mjs runs this file as the first process
// of new PID, mount and network namespaces, so that nothing outlives it.
// test/whole-system/README.md describes the test.
import { findPlantedBugs } from "./controls.ts";
import { Network } from "./network.ts";
import { EXIT, readOptions } from "./options.ts";
import { describePlan } from "./plan.ts";
import { type Outcome, Runner } from "./runner.ts";
import { sh } from "./shell.ts";

const [root, folder, ...args] = process.argv.slice(2) as [string, string, ...string[]];

// The first process of a PID namespace ignores the signals that it does not handle.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(EXIT.notRun));

const code = await main().catch((error) => {
  console.error(`whole-system: ${error.message}`);
  return EXIT.notRun;
});
process.stdout.write("", () => process.exit(code));

async function main(): Promise<number> {
  const { plans, checkout = root, plant, list, verbose, usage } = readOptions(args);
  if (usage !== undefined || list) {
    console.log(usage ?? [...plans()].map(describePlan).join("\n"));
    return EXIT.passed;
  }
  if (process.pid !== 1) throw new Error("run this test with: npm run whole-system");
  await sh(`mount -t tmpfs tmpfs '${folder}'`);
  const setup = { root, checkout, folder, network: await Network.create() };
  const results: Outcome["result"][] = [];
  if (plant === undefined) {
    const runner = new Runner({ ...setup, timelines: verbose ? "all" : "not passed" });
    for (const plan of plans()) results.push((await runner.run(plan)).result);
  } else {
    results.push(
      ...(await findPlantedBugs({ ...setup, timelines: verbose ? "all" : "none" }, plant)),
    );
  }
  const countOf = (wanted: string) => results.filter((result) => result === wanted).length;
  const kinds = ["passed", "failed", "known failure", "inconclusive"];
  console.log(`Rounds: ${kinds.map((kind) => `${kind} ${countOf(kind)}`).join(", ")}`);
  if (countOf("failed") !== 0) return EXIT.failed;
  return countOf("inconclusive") === 0 ? EXIT.passed : EXIT.inconclusive;
}
