// Checks that no test falls between the projects of vitest.config.ts and the parts of .ci/run.

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { testFiles } from "../test-files.ts";

const LIST = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
const listed: { file: string; projectName: string }[] = JSON.parse(
  execFileSync(process.execPath, LIST, { encoding: "utf8" }),
);
const projects = [...new Set(listed.map(({ projectName }) => projectName))].sort();
const { engines, scripts } = JSON.parse(readFileSync("package.json", "utf8"));

const ci = (...args: string[]) =>
  execFileSync(".ci/run", args, { encoding: "utf8" }).trim().split("\n");

/** Returns the commands of a run, apart from its setup, as "part: Node.js N: command". */
const commandsOf = (...args: string[]) =>
  ci("--dry-run", "--seed", "1", ...args)
    .slice(1)
    .filter((line) => !line.startsWith("setup: "));

/** Matches the commands that repeat tests under other conditions. */
const REPEATING = /^(node20: .* npm test |stalls-\d: )/;

/** Returns the projects whose files the commands do not run exactly once. */
function projectsMissingFrom(commands: string[]): string[] {
  const firstRuns = commands.filter((command) => !REPEATING.test(command));
  const runs = firstRuns.map((command) => {
    const text = command.replace("npm test", scripts.test);
    const patterns = [...text.matchAll(/--project "?([\w*-]+)/g)].map(
      ([, name]) => new RegExp(`^${name.replaceAll("*", ".*")}$`),
    );
    return { patterns, shard: /--shard=(\S+)/.exec(text)?.[1] ?? "1/1" };
  });
  return projects.filter((project) => {
    const shards = runs
      .filter(({ patterns }) => patterns.some((pattern) => pattern.test(project)))
      .map(({ shard }) => shard);
    return shards.length === 0 || shards.some((shard, i) => shard !== `${i + 1}/${shards.length}`);
  });
}

/** Returns the seeds that the commands pass to each simulator. */
function seedsOf(commands: string[]): Map<string, number[]> {
  const seeds = new Map<string, number[]>();
  for (const command of commands) {
    const found = / node (.*) --seed (\d+) --runs (\d+)$/.exec(command);
    if (found === null) continue;
    const [, simulator, first, count] = found;
    const share = Array.from({ length: Number(count) }, (_, i) => Number(first) + i);
    seeds.set(simulator, [...(seeds.get(simulator) ?? []), ...share]);
  }
  return seeds;
}

it("every test file belongs to exactly one project", () => {
  const files = testFiles().map((path) => resolve(path));
  expect(listed.map(({ file }) => resolve(file)).sort()).toEqual(files.sort());
});

describe(".ci/run", () => {
  beforeEach((context) => context.skip(process.platform !== "linux", ".ci/run needs Linux"));

  it("runs every project except the breadth tests, the platforms and the soak", () => {
    expect(projectsMissingFrom(commandsOf())).toEqual([
      "breadth",
      "breadth-moves",
      "breadth-serial",
      "platforms",
      "soak",
    ]);
  });

  it("runs every project except the soak with --full", () => {
    expect(projectsMissingFrom(commandsOf("--full"))).toEqual(["soak"]);
  });

  it("runs the quick tests through npm test", () => {
    const others = commandsOf("--full").filter((command) => !command.includes("npm test"));
    expect(projectsMissingFrom(others)).toEqual([
      "soak",
      "system-quick",
      "system-quick-serial",
      "unit-quick",
    ]);
  });

  it("runs the suites on the Node.js of the Docker image", () => {
    const [, major] = /^FROM node:(\d+)/m.exec(readFileSync("deploy/Dockerfile", "utf8"))!;
    const others = commandsOf("--full").filter((line) => !line.includes(`: Node.js ${major}: `));
    expect(others.filter((line) => !line.startsWith("node20: "))).toEqual([]);
  });

  it("runs the build, npm test and the package's tests on the oldest supported Node.js", () => {
    const oldest = `: Node.js ${/\d+/.exec(engines.node)}: `;
    const commands = ci("--dry-run").filter((line) => line.includes(oldest));
    expect(commands).toEqual([
      expect.stringContaining("node tools/setup.mjs"),
      expect.stringContaining("npm test"),
      expect.stringContaining("test/system/members/one-machine.test.ts"),
      expect.stringContaining("--project long-package"),
      expect.stringContaining("test/system/credentials/tls.test.ts"),
    ]);
    // Vitest ignores a path that matches no test, as long as another path matches.
    const paths = commands.join(" ").match(/(?<= )test\/\S+/g)!;
    expect(paths.filter((path) => !existsSync(path))).toEqual([]);
  });

  it("would leave a project incomplete without one of its parts", () => {
    const others = commandsOf("--full").filter((command) => !command.startsWith("unit-2: "));
    expect(projectsMissingFrom(others)).toEqual(["soak", "unit"]);
  });

  it.for([".ci/run", ...breadth([], [".ci/run --full"])])(
    "runs the same commands in parts as %s",
    (command) => {
      const flags = command.split(" ").slice(1);
      const whole = commandsOf(...flags);
      const parts = ci("--list", ...flags).flatMap((part) => commandsOf(...flags, part));
      expect(parts.sort()).toEqual(whole.sort());
    },
  );

  it("divides the seeds of each simulator among the parts, without gaps or repetitions", () => {
    const simulators = seedsOf(commandsOf("--full"));
    expect(simulators.size).toBe(seedsOf(commandsOf()).size);
    expect(simulators.size).toBeGreaterThan(0);
    for (const seeds of simulators.values()) expect(seeds).toEqual(seeds.map((_, i) => i + 1));
  });

  it("refuses an unknown part, and names the parts", () => {
    const { status, stderr } = spawnSync(".ci/run", ["unti"], { encoding: "utf8" });
    expect(status).toBe(2);
    expect(stderr).toContain("there is no part named unti. The parts are: quick node20 unit ");
  });
});
