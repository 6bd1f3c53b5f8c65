// Tests that applications of different versions negotiate capabilities separately on each link.
import { expect, it, onTestFinished } from "vitest";
import type { GivenCapability } from "../../../src/link/given-capabilities.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";

/** Nodes of one cluster, each with capabilities of its own; what starts one again. */
async function nodesWith(
  sets: readonly (readonly GivenCapability[])[],
  options: CreateNodeOptions = {},
) {
  const ports = await freePorts(sets.length);
  const seeds = ports.map((port, i) => `127.0.0.1:${port}:r${i}:localdc:0`);
  const start = async (index: number, capabilities: readonly GivenCapability[]): Promise<Node> => {
    const cluster = { rack: `r${index}`, tokens: "0", listen: { port: ports[index]! }, seeds };
    const listen = "127.0.0.1:0";
    const node = await createNode(
      orInMemory({ ...AT_ONE, listen, cluster, capabilities, ...options }),
    );
    onTestFinished(() => node.close());
    return node;
  };
  const nodes = await Promise.all(sets.map((set, i) => start(i, set)));
  await linked(nodes);
  return { nodes, start, addresses: ports.map((port) => `127.0.0.1:${port}`) };
}

const COLOURS = { name: "colour", supportedValues: ["red", "green", "blue"] };
/** Too much for the first frame of a link. */
const MANY = Array.from({ length: 200 }, (_, i) => ({
  name: `feature ${i}`,
  supportedValues: [false, true],
}));

it.for(["tcp", "websocket"] as const)(
  "each link over %s negotiates its own values, and ignores unknown names",
  async (peerTransport) => {
    const { nodes, addresses } = await nodesWith(
      [
        [COLOURS, ...MANY],
        [{ name: "colour", supportedValues: ["red", "green"] }, ...MANY.slice(0, 100)],
        [
          { name: "colour", supportedValues: ["black"] },
          { name: "shape", supportedValues: [1] },
        ],
      ],
      { peerTransport },
    );
    const [one, two, three] = nodes as [Node, Node, Node];
    const [a, b, c] = addresses as [string, string, string];
    expect([one.capability(b, "colour"), two.capability(a, "colour")]).toEqual(["green", "green"]);
    expect([one.capability(c, "colour"), three.capability(a, "colour")]).toEqual(["red", "black"]);
    expect(one.capability(a, "colour")).toBe("blue");
    expect([one.capability(b, "shape"), three.capability(a, "shape")]).toEqual([undefined, 1]);
    const features = ["feature 99", "feature 100"].map((name) => one.capability(b, name));
    expect(features).toEqual([true, false]);
    expect(() => one.capability("127.0.0.1:1", "colour")).toThrow(/no such member: .*rack r2/);
  },
);

it("a member that restarts with another version renegotiates before it is reported as up", async () => {
  const { nodes, start, addresses } = await nodesWith([
    [COLOURS],
    [{ name: "colour", supportedValues: ["red"] }],
  ]);
  const [one, two] = nodes as [Node, Node];
  const heard: unknown[] = [];
  one.onCapability(({ member, name, value, before }) => {
    if (!name.startsWith("ringlet_")) heard.push([member.rack, name, before, value]);
  });
  one.onMember(({ kind, member }) => {
    if (kind === "up") heard.push(["up", one.capability(member, "colour")]);
  });
  await two.close();
  await linked([one, await start(1, [{ name: "colour", supportedValues: ["red", "blue"] }])]);
  expect(heard).toEqual([
    ["r1", "colour", "red", "blue"],
    ["up", "blue"],
  ]);
  expect(one.capability(one.members()[1]!, "colour")).toBe("blue");
  expect(one.capability(addresses[1]!, "colour")).toBe("blue");
});

it("operators can see the negotiated capabilities of each link", async () => {
  const odd = { name: "a, b", supportedValues: ["x = y\r\nz"] };
  const { nodes, addresses } = await nodesWith(
    [
      [COLOURS, odd],
      [COLOURS, odd],
    ],
    {
      statsListen: "127.0.0.1:0",
    },
  );
  const [node] = nodes as [Node];
  const { host, port } = node.statsAddress!;
  const ring = await (await fetch(`http://${host}:${port}/ring`)).json();
  const expected = { colour: "blue", "a, b": "x = y\r\nz", ringlet_framing: "2" };
  const members = ring.members as readonly { readonly capabilities: unknown }[];
  expect(members.map(({ capabilities }) => capabilities)).toEqual([
    null,
    expect.objectContaining(expected),
  ]);
  const client = await RawClient.connect({ host: "127.0.0.1", port: node.address.port });
  onTestFinished(() => client.close());
  const [told = "", info = ""] = await client.send([
    ["RINGLET", "MEMBERS"],
    ["INFO", "ring"],
  ]);
  const agreed =
    /\$12\r\ncapabilities\r\n\*\d+\r\n\$4\r\na, b\r\n\$8\r\nx = y\r\nz\r\n\$6\r\ncolour\r\n/;
  expect(told).toMatch(agreed);
  expect(info).toContain(
    `\r\ncapabilities_with_1:member=${addresses[1]},a%2C%20b=x%20%3D%20y%0D%0Az,colour=blue,`,
  );
});

it("a merge function that throws is logged, and the link uses the lowest value", async () => {
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  let fails = false;
  const broken = {
    name: "broken",
    supportedValues: [1, 2],
    merge(peer: readonly number[]) {
      if (fails) throw new Error("no idea");
      return Math.max(...peer);
    },
  };
  const sound = { name: "broken", supportedValues: [1, 2] };
  const { nodes, start, addresses } = await nodesWith([[broken], [sound]], {
    log: { debug() {}, info() {}, warn, error: warn },
  });
  const [one, two] = nodes as [Node, Node];
  expect(one.capability(addresses[1]!, "broken")).toBe(2);
  await two.close();
  fails = true;
  await linked([one, await start(1, [sound])]);
  expect(one.capability(addresses[1]!, "broken")).toBe(1);
  expect(warnings.join("\n")).toMatch(/The capability broken .* failed, .*: no idea\./);
});
