// Plants the bugs of planted-bugs.ts in a copy of the build, and requires that the checker finds them.
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { requireOneOf } from "./options.ts";
import { CONTROLS, type PlantedBug } from "./planted-bugs.ts";
import { type Outcome, Runner, type RunnerSetup } from "./runner.ts";

/** Runs the named control, or "all". A control has passed if all of its bugs were found. */
export async function findPlantedBugs(setup: RunnerSetup, name: string) {
  requireOneOf("--plant", name, ["all", ...Object.keys(CONTROLS)]);
  const results: Outcome["result"][] = [];
  for (const [each, { fault, bugs }] of Object.entries(CONTROLS)) {
    if (name !== "all" && name !== each) continue;
    console.log(`With the planted bugs of "${each}", this round must fail:`);
    const checkout = join(setup.folder, each);
    copyBuild(setup.checkout, checkout);
    for (const [file, text] of plantedFiles(checkout, bugs)) writeFileSync(file, text);
    const runner = new Runner({ ...setup, checkout });
    const faults = [{ ...fault, afterMs: 0, severity: 0 }];
    const plan = { seed: 0, mode: "strict", hasDisks: true, faults } as const;
    const { result, violations } = await runner.run(plan);
    await runner.close();
    const isFound = ({ rules }: PlantedBug) =>
      rules.every((rule) => violations.some((violation) => violation.rule === rule));
    for (const bug of bugs)
      console.log(`${isFound(bug) ? "found" : "NOT FOUND"}: ${bug.description}`);
    results.push(result === "inconclusive" ? result : bugs.every(isFound) ? "passed" : "failed");
  }
  return results;
}

function copyBuild(from: string, to: string): void {
  mkdirSync(to);
  const modules = readdirSync(join(from, "dist")).filter((name) => name.endsWith(".wasm"));
  const paths = ["package.json", "deploy/haproxy.cfg", "dist/cli/main.js", "dist/lib"];
  for (const path of [...paths, ...modules.map((name) => `dist/${name}`)]) {
    cpSync(join(from, path), join(to, path), { recursive: true });
  }
  symlinkSync(join(from, "node_modules"), join(to, "node_modules"));
}

/** Returns the path and the new text of each file that the bugs change. */
export function plantedFiles(checkout: string, bugs: readonly PlantedBug[]): Map<string, string> {
  const originals = filesOfProgram(join(checkout, "dist"));
  const changed = new Map<string, string>();
  for (const { description, find, replacement } of bugs) {
    const matches = [...originals].filter(([, text]) => find.test(text));
    if (matches.length !== 1) {
      throw new Error(`the bug "${description}" matches ${matches.length} files of the build`);
    }
    const [file, original] = matches[0]!;
    changed.set(file, (changed.get(file) ?? original).replace(find, replacement));
  }
  return changed;
}

/** Reads the program and the modules that it can load. Other runtimes have their own copies. */
function filesOfProgram(dist: string): Map<string, string> {
  const files = new Map<string, string>();
  const add = (file: string) => {
    if (files.has(file)) return;
    const text = readFileSync(file, "utf8");
    files.set(file, text);
    for (const [, name] of text.matchAll(
      /(?:from |import\(?) ?"(?:\.|\.\.\/lib)\/([\w.-]+\.js)"/g,
    )) {
      add(join(dist, "lib", name!));
    }
  };
  add(join(dist, "cli/main.js"));
  return files;
}
