/**
 * Tests dedicated Raft groups for collections: membership, voters, admission, and independence from
 * other groups.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import {
  type CellReader,
  type CellWriter,
  defineCell,
  type GroupOptions,
} from "../../../src/collections/collections.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { createNode as createAnyNode } from "../../../src/runtime/node/exports.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { issuerOf, SECRET } from "../../unit/server/tickets/issuer.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";
import { until } from "../helpers/until.ts";

const host = "127.0.0.1";
const free = { host, port: 0 };

/** One node in each of `count` racks, and how to start one of them again. */
async function cluster(count: number, optionsOf: (i: number) => CreateNodeOptions = () => ({})) {
  const ports = await freePorts(count);
  const seeds = ports.map((port, i) => `${host}:${port}:rack${i}:dc:0`);
  const start = (i: number) =>
    createNode(
      orInMemory({
        listen: free,
        cluster: {
          name: "groups",
          datacenter: "dc",
          rack: `rack${i}`,
          tokens: "0",
          seeds,
          listen: { host, port: ports[i]! },
        },
        ...AT_ONE,
        ...optionsOf(i),
      }),
    );
  const nodes = await Promise.all(ports.map((_, i) => start(i)));
  onTestFinished(() => Promise.all(nodes.map((node) => node.close())).then(() => {}));
  await linked(nodes);
  return { nodes, start };
}

const cellIn = (group: GroupOptions | string, name = "config") =>
  defineCell<number>({ name, type: "count@1", group });

const statusOf = (node: Node, group: string) => node.served.node.groups!.all.get(group)?.status;

it("groups run independently, and each has the same ID on all nodes", async () => {
  const { nodes } = await cluster(3);
  const alone = cellIn({ name: "local", members: ["dc/rack0"] });
  const shared = defineCell<number>({ name: "config", type: "count@1" });
  const [mine, all] = await Promise.all([alone.writer(nodes[0]!), shared.writer(nodes[0]!)]);
  await Promise.all([mine.set(1), all.set(2)]);
  expect([mine.value, all.value]).toEqual([1, 2]);
  expect(mine.groupId).toMatch(/^[0-9a-f]{16}$/);
  expect([alone.groupId, cellIn({ members: "dc/rack0", name: "local" }).groupId]).toEqual([
    mine.groupId,
    mine.groupId,
  ]);
  expect(new Set([mine.groupId, all.groupId, cellIn("local").groupId]).size).toBe(3);

  // The one that needs a majority of three stands still, and the other does not notice.
  // A leader that closes hands over, which takes the group offline for a moment, so wait afterwards.
  await Promise.all(nodes.slice(1).map((node) => node.close()));
  await all.when.offline();
  for (let value = 2; value < 50; value++) await mine.set(value);
  expect(mine.value).toBe(49);
  expect(all.isOnline).toBe(false);
}, 60_000);

it("readers receive every change, and never vote or lead", async () => {
  const { nodes, start } = await cluster(4, () => ({ groupReaders: "dc/rack3" }));
  const cell = cellIn({ name: "jobs", readers: ["dc/rack0"], electionMs: 800 });
  const readers = await Promise.all([3, 0].map((i) => cell.reader(nodes[i]!)));
  const writer: CellWriter<number> = await cell.writer(nodes[1]!);
  await writer.set(1);
  await readers[1]!.when.is((value) => value === 1);
  const roles = () =>
    Object.fromEntries(statusOf(nodes[0]!, "jobs")!.members.map(({ node, role }) => [node, role]));
  const expected = {
    "dc/rack0/0": "learns",
    "dc/rack1/0": "votes",
    "dc/rack2/0": "votes",
    "dc/rack3/0": "votes",
  };
  await until(
    () => JSON.stringify(roles()) === JSON.stringify(expected),
    () => JSON.stringify(roles()),
  );

  // Settings that a group does not specify come from the node's defaults.
  const common = defineCell<number>({ name: "common", type: "count@1" });
  await (await common.writer(nodes[3]!)).set(1);
  await until(() => statusOf(nodes[3]!, "default")?.members.length === 4);
  expect(statusOf(nodes[3]!, "default")!.role).toBe("learns");

  const lead = ["group", "lead", "--member", "dc/rack0/0", "--group", "jobs"];
  const asked = await runRinglet([...lead, "--node", `${host}:${nodes[1]!.address.port}`]);
  expect([asked.code, asked.stderr]).toEqual([
    1,
    expect.stringMatching(/^\s*ringlet: GROUP_READER dc\/rack0\/0 is a read-only member/),
  ]);

  const leader = () => statusOf(nodes[0]!, "jobs")!.leader;
  for (const i of [1, 2]) {
    await nodes[i]!.close();
    await until(() => leader() !== undefined && leader() !== `dc/rack${i}/0`);
    expect(leader()).not.toBe("dc/rack0/0");
    nodes[i] = await start(i);
    await until(
      () => statusOf(nodes[i]!, "jobs")?.role === "votes",
      () =>
        `it does not vote again: ${JSON.stringify(nodes.map((node) => statusOf(node, "jobs")))}`,
    );
  }
  expect(await readers[1]!.read({ consistency: "linearizable" })).toBe(1);
}, 60_000);

it("opening a group fails if its options are invalid or differ, or if the node is not a member", async () => {
  const { nodes } = await cluster(3);
  const group = { name: "pair", members: ["dc/rack0", "dc/rack1"] };
  await (await cellIn(group).writer(nodes[0]!)).set(5);
  const refused = (message: RegExp) =>
    expect.objectContaining({
      code: "COLLECTION_GROUP",
      outcome: "none",
      message: expect.stringMatching(message),
    });
  await expect(cellIn(group).writer(nodes[2]!)).rejects.toThrow(
    refused(/is not in the group pair.*dc\/rack0\/0, dc\/rack1\/0/),
  );
  await expect(cellIn("pair").writer(nodes[0]!)).rejects.toThrow(
    refused(/with .*members.* is opened without options/),
  );
  const secret = { name: "secret", tickets: true };
  await expect(cellIn(secret).writer(nodes[0]!)).rejects.toThrow(refused(/--group-ticket/));
  const bad = expect.objectContaining({ code: "BAD_SETTING" });
  expect(() => cellIn({ name: "x", voters: 9 })).toThrow(bad);
  expect(() => cellIn({ name: "x", voter: 3 } as never)).toThrow(/use voters/);
  expect(() => cellIn("x".repeat(65))).toThrow(expect.objectContaining({ code: "GROUP_BAD_NAME" }));
  expect(() => cellIn({ name: "x", members: Array(40).fill("dc/rack0") })).toThrow(/limit is 255/);
  const nobody = { name: "nobody", readers: "dc" };
  await expect(cellIn(nobody).writer(nodes[0]!)).rejects.toThrow(/the group nobody has no voters/);
}, 60_000);

it("a group admits only members with valid tickets", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-tickets-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const keys = join(folder, "keys");
  writeFileSync(keys, SECRET);
  const { sign } = await issuerOf("HS256");
  const now = Math.floor(Date.now() / 1000);
  const ticket = async (i: number, claims = {}) => {
    const all = {
      exp: now + 3600,
      sub: `dc/rack${i}/0`,
      ringlet: { groups: ["vault"] },
      ...claims,
    };
    const file = join(folder, `ticket${i}`);
    writeFileSync(file, await sign(all));
    return file;
  };
  const files = await Promise.all([0, 1, 2].map((i) => ticket(i)));
  // The third has a ticket of another group.
  await ticket(2, { ringlet: { groups: ["other"] } });
  const optionsOf = (i: number) => ({
    groupTicket: files[i]!,
    groupTicketKeys: keys,
  });
  const { nodes } = await cluster(3, optionsOf);
  const cell = cellIn({ name: "vault", tickets: true, members: ["dc"], voters: 1 });
  const writer = await cell.writer(nodes[0]!);
  await writer.set(7);
  const reader: CellReader<number> = await cell.reader(nodes[1]!);
  expect(await reader.read({ consistency: "linearizable" })).toBe(7);
  // Only the refusal waits for the timeout.
  const { settings } = nodes[2]!.served.node;
  const timeoutMs = settings.get("groupTimeoutMs");
  settings.set("groupTimeoutMs", 3000);
  await expect(cell.reader(nodes[2]!)).rejects.toThrow(
    expect.objectContaining({
      code: "COLLECTION_GROUP",
      message: expect.stringMatching(
        /does not let this node into the group vault.*not for the group/,
      ),
    }),
  );
  expect(statusOf(nodes[2]!, "vault")).toBeUndefined();
  settings.set("groupTimeoutMs", timeoutMs);

  // A fresh ticket lets it in, while it runs; one that has ended lets nobody stay.
  await ticket(2);
  const late = await cell.reader(nodes[2]!);
  expect(await late.read({ consistency: "linearizable" })).toBe(7);
  await ticket(1, { exp: Math.floor(Date.now() / 1000) + 2 });
  await reader.when.offline();
  await writer.set(8);
  await late.when.is((value) => value === 8);
  expect(reader.value).toBe(7);
  await ticket(1);
  await reader.when.is((value) => value === 8);
}, 60_000);

it("a named group is usable from edge nodes, and survives a restart with a data directory", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-groups-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const options = { listen: free, webListen: free, data: folder };
  const cell = cellIn({ name: "jobs", voters: 1, timeoutMs: 9000 });
  for (const value of [1, 2]) {
    const node = await createNode(options);
    const connect = `ws://${host}:${node.webAddress!.port}`;
    const page = await createAnyNode({ role: "edge", connect, WebSocket: WebSocket as never });
    try {
      const [reader, writer] = [cell.reader(page), cell.writer(page)];
      const before = await (await reader).read({ consistency: "linearizable" });
      expect(before).toBe(value === 1 ? undefined : 1);
      await (await writer).set(value);
      const there = await cell.reader(node);
      expect(await there.read({ consistency: "linearizable" })).toBe(value);
      expect([...node.served.node.groups!.all.keys()]).toEqual(["jobs"]);
      const other = defineCell<number>({ name: "config", type: "count@1" });
      await expect(other.reader(page)).rejects.toThrow(
        expect.objectContaining({ code: "COLLECTION_TYPE_MISMATCH" }),
      );
    } finally {
      await page.close();
      await node.close();
    }
  }
});

it("a change that is too large is refused with the name of the limit", async () => {
  const text = (maxEntryBytes?: number, group?: GroupOptions) =>
    defineCell<string>({
      name: `text ${maxEntryBytes} ${group?.name}`,
      type: "text@1",
      maxEntryBytes,
      group,
    });
  const long = "x".repeat(2 * 1024 ** 2);
  const { nodes } = await cluster(3);
  const tooLarge = (message: RegExp) =>
    expect.objectContaining({
      code: "COLLECTION_TOO_LARGE",
      message: expect.stringMatching(message),
    });
  await expect((await text().writer(nodes[0]!)).set(long)).rejects.toThrow(
    tooLarge(/the collection's limit of 1048576 bytes; .* raise maxEntryBytes/),
  );
  const wide = 8 * 1024 ** 2;
  await expect((await text(wide).writer(nodes[0]!)).set(long)).rejects.toThrow(
    tooLarge(/the group's limit of 1048576 bytes; .* raise --group-max-command/),
  );
  const writer = await text(wide, { name: "long", maxCommandBytes: wide }).writer(nodes[0]!);
  await writer.set(long);
  const reader = await text(wide, { name: "long", maxCommandBytes: wide }).reader(nodes[2]!);
  expect((await reader.read({ consistency: "linearizable" }))?.length).toBe(long.length);
}, 60_000);
