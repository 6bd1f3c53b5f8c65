/**
 * Tests that collection groups follow membership changes. Votes move to other members first, and
 * nothing is lost unless an operator names it explicitly.
 */
import { expect, it, onTestFinished } from "vitest";
import { defineCell, defineMap } from "../../../src/collections/collections.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { until } from "../helpers/until.ts";

const host = "127.0.0.1";

/** Starts members of one cluster; each ends when it has left. */
function cluster() {
  const nodes = new Set<Node>();
  onTestFinished(() => Promise.all([...nodes].map((node) => node.close())).then(() => {}));
  return async (port: number, rack: string, others: { seeds: string[] } | { join: string[] }) => {
    const node = await createNode(
      orInMemory({
        listen: { host, port: 0 },
        cluster: {
          name: "follow",
          datacenter: "dc",
          rack,
          listen: { host, port },
          ...("seeds" in others ? { tokens: "0" } : {}),
          ...others,
        },
      }),
    );
    nodes.add(node);
    node.served.node.ring!.keeper.onLeave(() => void node.close());
    return node;
  };
}

const votersOf = (node: Node, group = "default") =>
  node.served.node
    .groups!.all.get(group)
    ?.status?.members.filter(({ role }) => role === "votes")
    .map(({ node: name }) => name)
    .sort();

const text = (reply: unknown) =>
  reply instanceof Uint8Array ? new TextDecoder().decode(reply) : String(reply);

it("new members can use collections immediately, and take over the votes of members that leave", async () => {
  const [a, b, c, d, e] = (await freePorts(5)) as [number, number, number, number, number];
  const start = cluster();
  const seeds = [a, b, c].map((port, i) => `${host}:${port}:rack${i}:dc:0`);
  const [first, second, third] = (await Promise.all(
    [a, b, c].map((port, i) => start(port, `rack${i}`, { seeds })),
  )) as [Node, Node, Node];
  await Promise.all([first, second, third].map((node) => node.ready()));
  const count = defineMap<string, number>({ name: "count", type: "count@1" });
  const before = await count.writer(second);
  await before.set("apple", 1);

  const join = [`${host}:${b}`];
  const fourth = await start(d, "rack0", { join });
  const late = await count.writer(fourth);
  expect(late.get("apple")).toBe(1);
  await late.set("pear", 2);
  const seen = late.changes();
  await before.set("fig", 3);
  for await (const change of seen) if (change.type === "set" && change.key === "fig") break;
  const founders = ["dc/rack0/0", "dc/rack1/0", "dc/rack2/0"];
  expect(votersOf(second)).toEqual(founders);

  const tell = async (...words: string[]) =>
    text(await second.execute(["RINGLET", "MEMBER", ...words]).catch((error: Error) => error));
  const isQuiet = async () => (await tell("STATUS")) === "no change is under way";
  const quiet = () =>
    until(isQuiet, () => `a change does not end: ${JSON.stringify(votersOf(second))}`);
  await quiet();

  // One group is nowhere else.
  const local = defineCell<number>({
    name: "local",
    type: "count@1",
    group: { name: "local", members: "dc/rack0/0" },
  });
  await (await local.writer(first)).set(7);
  const leave = ["LEAVE", `${host}:${a}`];
  const isTidy = async () => !(await tell(...leave)).includes("RING_BUSY");
  await until(isTidy);
  expect(await tell(...leave)).toMatch(
    /no other member can vote in the group local.*--lose-group local/,
  );
  const asked = ["--node", `${host}:${second.address.port}`, "--member", `${host}:${a}`];
  const { stdout } = await runRinglet(["member", "leave", ...asked, "--lose-group", "local"]);
  expect(stdout).toMatch(/leaves rack rack0/);
  await quiet();
  expect(votersOf(second)).toEqual(["dc/rack0/member3", "dc/rack1/0", "dc/rack2/0"]);
  await late.set("plum", 4);

  // One that is dead is replaced, too.
  const fifth = await start(e, "rack2", { join });
  await quiet();
  await third.close();
  await until(async () => /leaves rack rack2/.test(await tell("REMOVE", `${host}:${c}`)));
  await quiet();
  await until(() => String(votersOf(second)) === "dc/rack0/member3,dc/rack1/0,dc/rack2/member4");
  const last = await count.reader(fifth);
  expect(await last.read("plum", { consistency: "linearizable" })).toBe(4);
  expect([...last.keys()].sort()).toEqual(["apple", "fig", "pear", "plum"]);
}, 180_000);

it("the only member hands its collections over to its replacement", async () => {
  const [a, b] = (await freePorts(2)) as [number, number];
  const start = cluster();
  const only = await start(a, "rack0", { seeds: [`${host}:${a}:rack0:dc:0`] });
  await only.ready();
  const cell = defineCell<number>({ name: "config", type: "count@1" });
  await (await cell.writer(only)).set(5);
  const replace = ["RINGLET", "MEMBER", "REPLACE", `${host}:${a}`, `${host}:${b}`];
  expect(text(await only.execute(replace))).toMatch(/--join/);
  const next = await start(b, "rack0", { join: [`${host}:${a}`] });
  const reader = await cell.writer(next);
  await until(
    () => String(votersOf(next)) === "dc/rack0/member1",
    () => `these vote: ${votersOf(next)}`,
  );
  await reader.set(6);
  expect(await reader.read({ consistency: "linearizable" })).toBe(6);
}, 60_000);
