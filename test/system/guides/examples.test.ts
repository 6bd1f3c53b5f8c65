// Runs the examples as a user would in a clone. They are the same programs that the docs show.
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { claimTenPorts } from "../helpers/free-ports.ts";

const run = promisify(execFile);
const EXAMPLES = fileURLToPath(new URL("../../../examples/", import.meta.url));

/** Runs an example and returns its output lines. It must exit by itself and print no errors. */
async function runExample(name: string, ...args: readonly string[]): Promise<string[]> {
  const { stdout, stderr } = await run(process.execPath, [`${EXAMPLES}${name}.mjs`, ...args]);
  // This example stops members on purpose. The others may dial them again before it exits.
  const down = /^Ringlet: (A node of the cluster is down\.|nothing listens on 127\.0\.0\.1:).*\n/gm;
  expect(name === "cluster" ? stderr.replace(down, "") : stderr).toBe("");
  return stdout.trimEnd().split("\n");
}

it("examples/embed.mjs reads what it has written, and exits", async () => {
  expect(await runExample("embed")).toEqual([expect.stringMatching(/^hello from port \d+$/)]);
});

it("examples/embed-ioredis.mjs uses an embedded node through ioredis, and exits", async () => {
  expect(await runExample("embed-ioredis")).toEqual(["[ 'ada', 'grace' ]"]);
});

it("examples/adapters.mjs uses two clients in memory, and exits", async () => {
  expect(await runExample("adapters")).toEqual(["[ 'jobs', 'resize' ]", "1"]);
});

it("examples/search.mjs finds products by text and by vector, and aggregates them", async () => {
  expect(await runExample("search")).toEqual([
    "[ 'Running shoes' ]",
    "[ 'Hiking boots' ]",
    "[ 'clothes: 110', 'shoes: 120' ]",
  ]);
});

it("examples/cluster.mjs reads at a quorum with one node down, and fails with two down", async () => {
  const lines = await runExample("cluster", String(await firstPort()));
  const events = lines.filter((line) => line.includes(" is "));
  const results = lines.filter((line) => !line.includes(" is "));
  expect(results.slice(0, 3)).toEqual(["hello", "2", "still here"]);
  // Whether the node knows already that the other one is gone decides which of the two it says.
  expect(results.slice(3)).toEqual([
    expect.stringMatching(
      /^(NO_QUORUM|OUTCOME_UNKNOWN) ERR Dynomite: Failed to achieve Quorum \(2 of 3 needed, 1 answered\)/,
    ),
  ]);
  expect(events).toContain("rack3 is down");
});

it("examples/changes.mjs receives the changes of the keys that it follows", async () => {
  expect(await runExample("changes")).toEqual([
    "resync Map(1) { 'price:tea' => '3' }",
    "set Map(2) { 'price:tea' => '3', 'price:coffee' => '4' }",
    "deleted Map(1) { 'price:coffee' => '4' }",
  ]);
});

it("examples/gossip-json.mjs shares a node's map with two applications", async () => {
  expect(await runExample("gossip-json")).toEqual([
    "the node has 4711n",
    "the peer has { build: 4711, tested: 4711 }",
  ]);
});

it("examples/snapshots.mjs keeps its data if it cannot read a snapshot", async () => {
  expect(await runExample("snapshots")).toEqual([
    "Map(2) { 'tea' => 4, 'coffee' => 5 }",
    "ENTROPY_REFUSED Map(2) { 'tea' => 4, 'coffee' => 5 }",
  ]);
});

it.each([
  ["cell", "now { retries: 4, timeoutMs: 500 }", "now undefined"],
  ["once", "won: [ true, false ]", "decided value: ada"],
  ["map", "[ 4, 3, 2, 1, 0 ]", "set fruit/pear 0", "delete fruit/apple undefined"],
  ["set", "now [ 'export', 'search' ]", "false", "now [ 'search' ]", "true true"],
  ["list", "[ 'ada', 'alan' ]", "[ 'grace', 'edsger' ]"],
  ["group", "350 { isOpen: true }"],
  ["page", "in the page: { x: 3, y: 4 }", "ada is at { x: 3, y: 4 }", "grace is at { x: 1, y: 2 }"],
])("examples/collections/%s.mjs prints the expected output", async (name, ...expected) => {
  const lines = await runExample(`collections/${name}`);
  expect(lines.filter((line) => expected.includes(line))).toEqual(expected);
});

it("examples/job-scheduler.mjs completes all jobs although the leader is stopped halfway", async () => {
  const lines = await runExample("job-scheduler", String(await firstPort()));
  const stopped = lines.find((line) => line.endsWith(" is stopped"))!.split(" ")[0]!;
  const leaders = lines.filter((line) => line.endsWith(" leads"));
  expect(leaders[0]).toBe(`${stopped} leads`);
  expect(leaders.filter((line) => !line.startsWith(stopped))).not.toEqual([]);
  expect(lines.at(-1)).toBe("all 30 jobs are done");
});

/** Claims consecutive ports until the test finishes, and returns the first. */
async function firstPort(): Promise<number> {
  const { digits, release } = await claimTenPorts();
  onTestFinished(release);
  return digits * 10;
}
