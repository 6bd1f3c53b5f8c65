/** Keeps the benchmarks of large rings and `--publish` working. No test depends on a time. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { replay } from "../../../bench/application.ts";
import { applicationSection, SIDES } from "../../../bench/application-report.ts";
import { applicationTraffic } from "../../../bench/application-traffic.ts";
import { sectionOf } from "../../../bench/cliffs-report.ts";
import { type BenchOptions, readOptions } from "../../../bench/options.ts";
import { PipelinedClients } from "../../../bench/pipelined-clients.ts";
import { publish, publishedTables } from "../../../bench/published.ts";
import { ringSizeBench } from "../../../bench/ring-size.ts";
import { PREPARATION, sampleCommands } from "../../../bench/sample-commands.ts";
import { type Cell, scalingSection } from "../../../bench/scaling-report.ts";
import { workloadsOf } from "../../../bench/workloads.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { startStandalone } from "../migration/servers.ts";

const optionsOf = (...flags: string[]) => readOptions(flags) as BenchOptions;

it("the benchmark has a successful call of every command on keys", async () => {
  const clients = await PipelinedClients.plain(await startStandalone(), 1);
  onTestFinished(() => clients.close());
  for (const command of PREPARATION) await clients.sendToAll(...command);
  const samples = await sampleCommands();
  const failures: string[] = [];
  const sequences = workloadsOf(samples);
  const single = samples.map((one) => ({ ...one, calls: (tag: string) => [one.call(tag)] }));
  for (const { name, fill, calls } of [...sequences, ...single]) {
    const plan = clients.plan({ length: 1, depth: 1, tags: 2 }, (tag) => [
      ...fill(tag),
      ...calls(tag),
    ]);
    await clients.run(plan).catch(({ message }: Error) => failures.push(`${name}: ${message}`));
  }
  expect(failures, "add the arguments to bench/sample-commands.ts").toEqual([]);
  expect(samples.length).toBeGreaterThan(200);
});

it("a replay of application traffic counts the bytes of replies, and fails at an error", async () => {
  const server = await startStandalone();
  const send = (...commands: string[][]) => replay(server, [{ commands, writes: true }]);
  await replay(server, (await applicationTraffic(1)).slice(0, 500));
  expect(await send(["SET", "a", "b"], ["GET", "a"])).toBe("+OK\r\n$1\r\nb\r\n".length);
  await expect(send(["MULTI"], ["SADD", "a", "b"], ["EXEC"])).rejects.toThrow("WRONGTYPE");
});

it("publishing fills the README's table, and keeps the figures that were not measured", () => {
  const root = pathToFileURL(`${testDirectory()}/`);
  const docs = new URL("docs/", root);
  const readme = () => readFileSync(new URL("README.md", root), "utf8");
  for (const path of ["README.md", "docs/reference/performance.md", "bench/README.md"]) {
    cpSync(new URL(`../../../${path}`, import.meta.url), new URL(path, root));
  }
  const before = readme();
  expect(publish(sectionOf([], 1, optionsOf()).published!, docs)).toBe(true);
  expect(readme()).toBe(before);

  const times = [100, 120, 200, 400, 320, 800, 600];
  const samples = SIDES.map((side, i) => ({ side, kind: "warm" as const, value: times[i]! }));
  const { goals, published } = applicationSection(samples, optionsOf());
  const warm = goals.filter(({ what }) => what.includes("warm"));
  expect(warm.map(({ met }) => met)).toEqual([false, true, false, true]);
  expect(publish(published!, docs)).toBe(true);
  expect(readme()).toContain("batches | 1.2 | 1.6 | 4.0 |");
  expect(readme()).toContain("replica | – | 0.8 | 2.0 |");
});

it("the report of commands lists a ring's SCAN apart from the means", () => {
  const rows = Object.entries({ GET: 30, SCAN: 7000 }).map(([name, ringlet]) => ({
    name,
    mode: "ring" as const,
    depth: 1,
    times: { valkey: 10, ringlet },
  }));
  const { text } = sectionOf(rows, 1, optionsOf("--modes", "ring")).published!;
  expect(text).toContain("| all operations at pipeline 1 | 3.00 |");
  expect(text).toContain("takes 7000 µs instead of Valkey's 10 µs");
});

it("a ring of six needs few socket writes for pipelines that it can batch", async () => {
  const { tables } = await ringSizeBench(optionsOf("--members", "6"), () => {});
  const [cluster, byKey, plain, single] = tables[0]!.rows.map(([, value]) => Number(value));
  expect(cluster).toBeLessThan(0.5);
  expect(byKey).toBeLessThan(0.2);
  expect(byKey).toBeLessThan(plain!);
  expect(single).toBeGreaterThan(2);
});

it("the scaling report compares rings with the baseline and with each other", () => {
  const common = { command: "INCR", depth: 16, busiest: 0.25 };
  const cells: Cell[] = [3, 12].flatMap((members) => [
    { ...common, members, kind: "key", cpuUs: members * 2 },
    { ...common, members, kind: "cluster", cpuUs: members + 6 },
  ]);
  const results = { cells, units: new Map([[12, 4]]), hasValkey: false };
  const { goals, tables } = scalingSection(results);
  expect(goals.map(({ value, met }) => [value, met])).toEqual([
    ["6.00", true],
    ["2.00", false],
  ]);
  expect(tables[0]!.rows).toContainEqual(["INCR", "Cluster", "9.0 (25%)", "18 (25%)"]);
});

it("publishing replaces a section on the page that has its markers, and omits the goals", () => {
  const docs = pathToFileURL(`${testDirectory()}/docs/`);
  const page = new URL("../bench/README.md", docs);
  mkdirSync(new URL("../bench", docs));
  mkdirSync(new URL("reference", docs), { recursive: true });
  writeFileSync(new URL("reference/performance.md", docs), "# Performance\n");
  writeFileSync(
    page,
    "before\n<!-- measured by npm run bench: ring -->\nstale\n<!-- ring: end -->\n",
  );
  const tables = [{ title: "Ring", columns: ["", "goal", "ms"], rows: [["SET", "≤ 2", "1.5"]] }];
  const { flags } = optionsOf("--only", "ring,idle", "--publish", "--quick", "--reps", "5");

  expect(publish(publishedTables("ring", tables, flags)!, docs)).toBe(true);
  const text = readFileSync(page, "utf8");
  expect(text).toMatch(
    /^before\n<!-- .* -->\n\n`npm run bench -- --only ring --quick --reps 5 --publish`/,
  );
  expect(text).toContain("|  | ms |\n|---|---|\n| SET | 1.5 |\n\n<!-- ring: end -->\n");
  expect(text).not.toContain("stale");
  expect(publish(publishedTables("idle", tables, flags)!, docs)).toBe(false);
  expect(publishedTables("proxy", [], flags)).toBeUndefined();
});
