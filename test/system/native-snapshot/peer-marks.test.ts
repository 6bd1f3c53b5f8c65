// Tests that the periodic snapshots of --entropy-peers have marks if the peer reads them.
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { LargeValue } from "../../../src/native-snapshot/large-value.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { receiveSnapshots } from "../../../src/runtime/node/native-snapshot/snapshots.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { FrozenParts } from "../../../src/store/replication/frozen-parts.ts";
import { until } from "../helpers/until.ts";
import { HOST, runSnapshot } from "../migration/servers.ts";
import { ask, exported, PLAIN, range, startNode } from "./import-rig.ts";

const ITEMS = range(90).map((i) => `${i}`.padEnd(10_000, "."));

afterEach(() => void vi.restoreAllMocks());

const channelOf = (node: Node) => node.served.node.entropy!;

/** Starts a node that sends to an address. Its keys are complete in every cycle that has any. */
async function startSender(entropyPeers: string, options: CreateNodeOptions = {}): Promise<Node> {
  const node = await startNode({ entropyPeers, entropyIntervalMs: 1000, ...options });
  await until(() => channelOf(node).cycles > 0);
  const fill =
    "redis.call('rpush', 'list', unpack(ARGV)) redis.call('select', 1) redis.call('set', 'later', 1)";
  await ask(node, "EVAL", fill, 0, ...ITEMS);
  return node;
}

const addressOf = (node: Node) => `${HOST}:${node.entropyAddress!.port}`;
const sizesOf = ({ served }: Node) =>
  served.node.store.databases.slice(0, 2).map(({ size }) => size);

it.each(["records", "commands"] as const)(
  "a peer refuses %s that lack a part, and takes them in a later cycle",
  async (entropyFormat) => {
    // The count of commands is taken after their translation, so only the digest shows this loss.
    const { frames } = LargeValue.prototype;
    vi.spyOn(LargeValue.prototype, "frames").mockImplementation(async function* (this: LargeValue) {
      let at = 0;
      for await (const frame of frames.call(this)) if (at++ !== 1) yield frame;
    });
    const target = await startNode();
    await startSender(addressOf(target), { entropyFormat });
    await until(() => channelOf(target).streamsRefused > 0);
    if (entropyFormat === "records") expect(await ask(target, "EXISTS", "list")).toBe(0);
    vi.restoreAllMocks();
    await until(async () => (await ask(target, "LLEN", "list")) === ITEMS.length);
  },
);

it("a stream that fails its verification does not keep a peer from the other streams", async () => {
  const { parts } = FrozenParts.prototype;
  vi.spyOn(FrozenParts.prototype, "parts").mockImplementation(function* (this: FrozenParts) {
    let at = 0;
    for (const part of parts.call(this)) if (at++ !== 1) yield part;
  });
  const target = await startNode();
  const channel = channelOf(await startSender(addressOf(target), { entropyStreamBytes: 100_000 }));
  await until(() => channel.lastCycle.rangesDiverged === 2);
  expect(channel.lastCycle).toMatchObject({ peersExchanged: 1, rangesRepaired: 1 });
  expect(sizesOf(target)).toEqual([1, 1]);
});

it("an application's sink, which does not answer the question, gets records with marks", async () => {
  const versions: number[] = [];
  const receiver = await receiveSnapshots(
    { apply: async (snapshot) => void versions.push((await snapshot.bytes())[7]!) },
    { listen: `${HOST}:0`, allowPlain: true },
  );
  onTestFinished(() => receiver.close());
  await startSender(`${HOST}:${receiver.address.port}`);
  expect(new Set(versions)).toEqual(new Set([4]));
});

it("an import into such a receiver is reported as not verified", async () => {
  const versions: number[] = [];
  const receiver = await receiveSnapshots(
    { apply: async (snapshot) => void versions.push((await snapshot.bytes())[7]!) },
    { listen: `${HOST}:0`, allowPlain: true },
  );
  onTestFinished(() => receiver.close());
  const source = await startNode();
  await ask(source, "RPUSH", "list", "a", "b");
  const to = `${HOST}:${receiver.address.port}`;
  const line = await runSnapshot("import", await exported(source), "--to", to, ...PLAIN);
  expect(line).toContain("not verified: the target");
  expect(versions).toEqual([4]);
});
