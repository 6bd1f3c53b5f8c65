/** A wrong time of strict databases is reported, and one CONFIG SET corrects it. */
import { expect, it, onTestFinished } from "vitest";
import { type Logger, SILENT } from "../../../src/base/logger.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";
import { type StrictOptions, startNodes } from "./targets.ts";

const HOUR_MS = 3_600_000;
/** With two shards, each has one of these keys. */
const KEYS = ["a", "b"];

/** Starts two shards of one member each. */
async function startShards(options: StrictOptions): Promise<Node[]> {
  const peers = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const dynSeeds = peers.map((peer, at) => `${peer}:r:localdc:${at * 2 ** 31}`);
  const common = { ...ELECTION, ...options, dynSeeds, rack: "r", listen: "127.0.0.1:0" };
  const nodes = await Promise.all(
    peers.map((dynListen, at) =>
      createNode({
        data: false,
        ...common,
        dynListen,
        tokens: String(at * 2 ** 31),
        strictShards: true,
      }),
    ),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  return nodes;
}

const MODES: [string, (options: StrictOptions) => Promise<Node[]>, string][] = [
  ["a standalone node", (options) => startNodes(1, options), "the strict databases"],
  ["a cluster", (options) => startNodes(3, options), "the strict databases"],
  ["shards", startShards, "shard 0 (one of 2 affected shards)"],
];

it.each(MODES)("reports and corrects the time of %s", async (_, start, subject) => {
  const realNow = Date.now;
  let offsetMs = 0;
  Date.now = () => realNow() + offsetMs;
  const warnings: string[] = [];
  const log: Logger = { ...SILENT, warn: (text) => void warnings.push(text) };
  const nodes = await start({ strict: "all", log, statsListen: "127.0.0.1:0" });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    Date.now = realNow;
  });
  const node = nodes.at(-1)!;
  const summary = async () => (await node.health()).summary;

  for (const hours of [-8, 8].slice(0, breadth(1, 2))) {
    await node.execute(["CONFIG", "SET", "strict-clock", "slew"]);
    for (const key of KEYS) await node.execute(["SET", key, 1, "EX", 3600]);
    offsetMs += hours * HOUR_MS;
    const finding = `${subject} is 8 h ${hours < 0 ? "ahead of" : "behind"}`;
    await expect.poll(summary).toContain(finding);
    expect(await summary()).toMatch(/^Degraded: .*CONFIG SET strict-clock step/);
    expect(warnings.join()).toContain("CONFIG SET strict-clock step");
    const page = await fetch(`http://127.0.0.1:${node.statsAddress!.port}/metrics`);
    const [, seconds] = /^ringlet_strict_time_offset_seconds\S* (\S+)/m.exec(await page.text())!;
    expect(Number(seconds) / 3600).toBeCloseTo(-hours);

    await node.execute(["CONFIG", "SET", "strict-clock", "step"]);
    await expect.poll(summary).not.toContain("the time of");
    for (const key of KEYS) {
      expect(await node.execute(["EXISTS", key])).toBe(hours < 0 ? 1 : 0);
      await node.execute(["SET", key, 1, "PXAT", Date.now() + HOUR_MS]);
      expect((await node.execute(["PTTL", key])) / HOUR_MS).toBeCloseTo(1);
    }
  }
});
