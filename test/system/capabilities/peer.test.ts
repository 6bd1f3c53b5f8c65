// Tests capability negotiation on the wire, between a node and a peer written only from the
// protocol description.

import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { RELAY } from "../../../src/link/ringlet-capabilities.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { until } from "../helpers/until.ts";
import {
  advertisement,
  LinkPeer,
  OF_NODES,
  type Offer,
  openingFrame,
  readAdvertisement,
  u32,
} from "./link-peer.ts";

const number = (name: string, ...supportedValues: number[]) => ({
  name,
  supportedValues,
  merge: (peer: readonly number[]) => supportedValues.findLast((value) => peer.includes(value)),
  encode: (value: number) => u32(value),
  decode: (bytes: Uint8Array) =>
    bytes.length === 4 ? Buffer.from(bytes).readUInt32LE() : undefined,
});

let node: Node;
let port: number;
let there: string;
const warnings: string[] = [];

beforeEach(async () => {
  const [own, other] = (await freePorts(2)) as [number, number];
  port = own;
  there = `127.0.0.1:${other}`;
  warnings.length = 0;
  const warn = (message: string) => void warnings.push(message);
  node = await createNode({
    data: false,
    listen: "127.0.0.1:0",
    cluster: { rack: "r1", tokens: "0", listen: { port }, seeds: [`${there}:r2:localdc:0`] },
    ...AT_ONE,
    capabilities: [number("aae", 1), number("framing", 1, 2, 3)],
    log: { debug() {}, info() {}, warn, error: warn },
  });
  // This runs after the peers have closed, so the node does not wait for their answers.
  onTestFinished(() => node.close());
});

async function link(offers: readonly Offer[], more?: readonly Offer[]): Promise<LinkPeer> {
  const peer = await LinkPeer.link({
    port,
    rack: "r2",
    first: advertisement([...OF_NODES, ...offers]),
    ...(more === undefined ? {} : { more: advertisement(more) }),
  });
  onTestFinished(() => peer.close());
  return peer;
}

const value = (name: string) => node.capability(there, name);

it("a node advertises the capabilities that its application has registered, sorted by name", async () => {
  const { offered } = await link([]);
  const names = offered.map(([name]) => name).filter((name) => !name.startsWith("ringlet_"));
  expect(names).toEqual(["aae", "framing"]);
  expect(new Map(offered).get("framing")).toEqual([u32(1), u32(2), u32(3)]);
});

it("a node replies to an advertisement with its own, even without a link", async () => {
  const peer = await LinkPeer.dial(port);
  onTestFinished(() => peer.close());
  peer.write(openingFrame(0, advertisement([])));
  const names = readAdvertisement(await peer.openingData()).map(([name]) => name);
  expect(names).toContain("ringlet_framing");
  expect(names).toEqual(names.toSorted());
});

it("peers agree on the best shared value, or use their lowest value if they share none", async () => {
  const events: unknown[] = [];
  node.onCapability(({ member, name, value: now, before }) => {
    if (!name.startsWith("ringlet_")) events.push([member.rack, name, before, now]);
  });
  expect([value("framing"), value("aae"), value("unknown")]).toEqual([1, 1, undefined]);
  const bad = Buffer.from("no number");
  const first = await link([
    ["aae", [u32(7)]],
    ["framing", [bad, u32(2), u32(9)]],
    ["unknown", [u32(1)]],
  ]);
  await until(() => value("framing") === 2);
  expect([value("aae"), value("unknown")]).toEqual([1, undefined]);
  await first.close();
  await until(() => node.members()[1]!.state === "down");
  // The last negotiated value stays in effect while the member is disconnected.
  expect(value("framing")).toBe(2);
  await link([], [["framing", [u32(3)]]]);
  await until(() => value("framing") === 3);
  await until(() => node.members()[1]!.link !== undefined);
  expect(events).toEqual([
    ["r2", "framing", 1, 2],
    ["r2", "framing", 2, 3],
  ]);
});

const OLD_RELEASE = /runs Ringlet 0\.8\.0 or earlier, .*: upgrade it to 0\.9\.0 first/;

it.each(["ringlet_relay", "ringlet_data"])(
  "a member without %s is refused as an old release, and both sides get the reason",
  async (missing) => {
    const first = advertisement(OF_NODES.filter(([name]) => name !== missing));
    await expect(LinkPeer.link({ port, rack: "r2", first })).rejects.toThrow(OLD_RELEASE);
    await until(() => warnings.some((text) => OLD_RELEASE.test(text)));
    expect(node.members()[1]!.link).toBeUndefined();
    await link([]);
    await until(() => node.members()[1]!.link !== undefined);
  },
);

it("a new node does not join through a member of an old release", async () => {
  // The new node receives the first hello, so it is the first to see the other's capabilities.
  const merge = vi.spyOn(RELAY, "merge").mockReturnValue(0);
  onTestFinished(() => merge.mockRestore());
  const [own] = (await freePorts(1)) as [number];
  const cluster = { join: [`127.0.0.1:${port}`], listen: { port: own } };
  const joining = createNode({ data: false, listen: "127.0.0.1:0", cluster });
  await expect(joining).rejects.toMatchObject({
    code: "CANNOT_JOIN",
    message: expect.stringMatching(OLD_RELEASE),
  });
  await until(() => warnings.some((text) => /refused this node .*Ringlet 0\.8\.0/.test(text)));
  expect(node.members()).toHaveLength(2);
});

const entry = (name: string, ...rest: Buffer[]) =>
  Buffer.concat([Buffer.from("CAP\u0001"), u32(1), u32(name.length).subarray(0, 2), ...rest]);

it.each([
  ["ends too soon", entry("framing", Buffer.from("fra")), /truncated at byte 13/],
  ["has another magic", Buffer.from("CAPS\0\0\0\0\0"), /version is 83/],
  ["has 1,025 entries", Buffer.concat([Buffer.from("CAP\u0001"), u32(1025)]), /1025 entries/],
  ["has a name of 257 bytes", entry("x".repeat(257)), /257 bytes, and the limit is 256/],
  ["has a name that is not ASCII", entry("x", Buffer.from([0xe9, 0, 0])), /not ASCII/],
  [
    "has a value of 16,385 bytes",
    entry("x", Buffer.from("x\u0001\0"), u32(16_385)),
    /16385 bytes, and the limit is 16384/,
  ],
])(
  "an advertisement that %s is refused entirely, and the node keeps running",
  async (_, bytes, reason) => {
    const peer = await LinkPeer.dial(port);
    peer.write(openingFrame(0, bytes));
    await expect(peer.openingData()).rejects.toThrow("closed");
    await until(() => warnings.some((text) => reason.test(text)));
    const first = advertisement(OF_NODES);
    await expect(LinkPeer.link({ port, rack: "r2", first, more: bytes })).rejects.toThrow("closed");
    expect(value("framing")).toBe(1);
    await link([["framing", [u32(3)]]]);
    await until(() => value("framing") === 3);
  },
);
