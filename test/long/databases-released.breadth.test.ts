// A strict cluster gets its higher databases only when no member runs release 0.8.0 any more.
import { expect, it } from "vitest";
import { run } from "../system/databases/nodes.ts";
import { places, planMembers } from "../system/helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../system/helpers/harness.ts";
import { temporaryFolder } from "../system/helpers/restartable-server.ts";
import { releasedMain } from "./package/released.ts";

const ask = (...args: Parameters<typeof run>) => run(...args).catch((error) => [String(error)]);

it.for([
  { name: "three members", places: places(3), flags: [] },
  { name: "two shards", places: places(1, 2), flags: ["--strict-shards", "yes"] },
])("$name", { timeout: 120_000 }, async ({ places, flags }, context) => {
  const main = releasedMain(context, "23ea5052");
  const plans = await planMembers({
    places,
    flags: ["--strict", "all", "--databases", "64", ...flags],
    flagsOf: () => ["--data", temporaryFolder()],
  });
  const last = plans.length - 1;
  const start = (at: number, program?: string) => startNode({ ...plans[at]!.node, main: program });
  const nodes = await Promise.all(plans.map((_, at) => start(at, at === last ? main : undefined)));
  const [first] = nodes as [(typeof nodes)[number]];
  // The keys "a" and "b" are in different shards.
  const write = "select 9; set a low; set b low; move a 25";
  const written = ["+OK", "+OK", "+OK", "-ERR DB index is out of range"];
  for (const node of nodes) await expect.poll(() => ask(node, write)).toEqual(written);
  expect((await ask(first, "select 25"))[0]).toMatch(/^-/);

  // A shard switches its log by itself, so only a member of the single group can still roll back.
  for (const program of flags.length === 0 ? [main, undefined] : []) {
    await nodes[0]!.stop("SIGKILL");
    nodes[0] = await start(0, program);
    await expect.poll(() => ask(nodes[0]!, write)).toEqual(written);
  }

  await nodes[last]!.stop();
  nodes[last] = await start(last);
  const high = "select 25; set a high; set b high; select 9; get a; get b";
  const expected = ["+OK", "+OK", "+OK", "+OK", "$3 low", "$3 low"];
  for (const node of nodes) {
    await expect.poll(() => ask(node, "select 25")).toEqual(["+OK"]);
    expect(await run(node, high)).toEqual(expected);
  }
  await nodes[last]!.stop();
  const { stderr } = await runRinglet(["serve", ...plans[last]!.node.flags!], { main });
  expect(stderr).toMatch(/log version 10/);
});
