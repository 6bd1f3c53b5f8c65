// Tests that WAIT and WAITAOF cover all earlier writes of a connection.

import { expect, it } from "vitest";
import { restoreState, takeState } from "../../../../src/autopilot/forwarding/moved-state.ts";
import type { RespConnection } from "../../../../src/doors/resp/connection.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { strictRing } from "../../cluster/membership/strict-ring.ts";
import { QUORUM, type SimulatedRing } from "../simulated-ring.ts";
import { startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const limitMemory = ({ served }: SimNode, bytes: number) =>
  served!.node.settings.set("maxMemoryBytes", bytes);

type Client = Awaited<ReturnType<SimulatedRing["connect"]>>;

/** Moves the state of a connection to a new connection, as the autopilot does. */
async function move(ring: SimulatedRing, client: Client, from: SimNode, to: SimNode) {
  const connectionOf = async (one: Client, { served }: SimNode) =>
    served!.dispatcher.clients.get(Number(await one.run("CLIENT ID"))) as RespConnection;
  const state = takeState(from.served!.dispatcher, await connectionOf(client, from));
  const moved = await ring.connect(to);
  expect(await restoreState(to.served!.dispatcher, await connectionOf(moved, to), state)).toBe(
    true,
  );
  return moved;
}

it("covers the writes across SELECT between ring and strict databases", async () => {
  const ring = await strictRing(places({ dc1: 3 }), { ...QUORUM, strictDatabases: "1" });
  const [member, ...others] = ring.nodes as [SimNode, SimNode, SimNode];
  const follower = others.find(({ served }) => !served!.dispatcher.strict!.group.leads)!;
  const client = await ring.connect(member);
  limitMemory(follower, 1);
  expect.soft(await client.run("SET k v", "SELECT 1", "GET k", "WAIT 2 700")).toBe(1);
  expect(await client.run("MULTI", "WAIT 2 0", "EXEC")).toEqual([0]);
  expect.soft(await client.run("SET k v", "SETNX k v", "WAIT 2 700")).toBe(1);
  // A full member still applies the log.
  const second = await ring.connect(member);
  expect(await second.run("SELECT 1", "SET k v", "WAIT 2 700")).toBe(2);
  expect(await second.run("SELECT 0", "WAIT 2 700")).toBe(2);
  expect(await second.run("SET k w", "WAIT 2 700")).toBe(1);
  const moved = await move(ring, client, member, others.find((node) => node !== follower)!);
  expect.soft(await moved.run("WAIT 2 700")).toBe(1);
  limitMemory(follower, 0);
  expect(await moved.run("WAIT 2 0")).toBe(2);
});

it("does not count a member that lacks a strict write, in a ring database", async () => {
  const ring = await strictRing(places({ dc1: 3 }), { ...QUORUM, strictDatabases: "1" });
  const leader = ring.nodes.find(({ served }) => served!.dispatcher.strict!.group.leads)!;
  const [member, lagging] = ring.nodes.filter((node) => node !== leader);
  const client = await ring.connect(member!);
  ring.network.block(leader.host, lagging!.host);
  expect(await client.run("SELECT 1", "SET k v", "SELECT 0", "WAIT 2 200")).toBe(1);
  expect.soft(await client.run("DEL missing", "WAIT 2 50")).toBe(1);
  for (const lines of [["EVAL redis.call('incr','n') 0"], ["MULTI", "INCR n", "EXEC"]]) {
    const other = await ring.connect(member!);
    expect(await other.run("SELECT 1", ...lines, "SELECT 0", "WAIT 2 50")).toBe(1);
    const moved = await move(ring, other, member!, member!);
    expect.soft(await moved.run("WAIT 2 50")).toBe(1);
  }
  ring.network.unblock(leader.host, lagging!.host);
  expect(await client.run("WAIT 2 0")).toBe(2);
});

it("covers the write before any command on other owners", async () => {
  const { connect, finish, replicasOf } = await startRing({ places: TWO_PER_RACK });
  const [member, , full] = replicasOf("k");
  const keys = Array.from({ length: 50 }, (_, i) => `${i}:other:key`);
  const other = keys.find((key) => !replicasOf(key).includes(full!))!;
  let client = await connect(member!);
  const run = async (lines: string) =>
    (await finish(client(...lines.split(";").map((line) => line.split(" "))))).at(-1);
  limitMemory(full!, 1);
  const script = `EVAL return(1) 1 ${other}`;
  expect([await run(script), await run("WAIT 2 300")]).toEqual([1, 2]);
  for (const level of ["DC_QUORUM", "DC_ONE"]) {
    for (const later of [
      [script],
      [`SETNX ${other} v`],
      [`SET ${other} v`],
      ["WAIT 1 0", `SET ${other} v`, "WAIT 1 0", script],
      [`MULTI;GET ${other};EXEC`],
      ["MULTI", `GET ${other}`, "EXEC"],
    ]) {
      client = await connect(member!);
      await run(`RINGLET CONSISTENCY ${level}`);
      expect([await run(`SET ${other} v`), await run("WAIT 2 300")]).toEqual(["OK", 2]);
      for (const lines of ["SET k v", ...later]) await run(lines);
      expect.soft(await run("WAIT 2 300"), `${level} ${later}`).toBe(1);
    }
  }
  limitMemory(full!, 0);
  expect(await run("WAIT 2 0")).toBe(2);
});

it("counts this member for WAITAOF only when it has the write", async () => {
  const { connect, finish, replicasOf } = await startRing({ disks: true });
  const member = replicasOf("k")[1]!;
  const client = await connect(member);
  limitMemory(member, 1);
  expect(await finish(client(["INCR", "k"], ["WAITAOF", "1", "0", "700"]))).toEqual([1, [0, 2]]);
  const queued = client(["MULTI"], ["WAITAOF", "1", "0", "0"], ["EXEC"]);
  expect((await finish(queued)).at(-1)).toEqual([[0, 0]]);
  limitMemory(member, 0);
  expect(await finish(client(["WAITAOF", "1", "2", "0"]))).toEqual([[1, 2]]);
  expect(member.served!.node.store.databases[0]!.size).toBe(1);
});

it("covers every key of an MSET at DC_ONE", async () => {
  const { ask, replicasOf } = await startRing({
    places: [...places({ dc1: 1 }), ...TWO_PER_RACK.slice(2)],
    settings: { writeConsistency: "dc_one" },
  });
  const keys = Array.from({ length: 50 }, (_, i) => `${i}:other:key`);
  const ownsAll = (node: SimNode) => keys.every((key) => replicasOf(key).includes(node));
  const member = replicasOf("k").find(ownsAll)!;
  const full = replicasOf("k").find((node) => node !== member)!;
  const other = keys.find((key) => !replicasOf(key).includes(full))!;
  limitMemory(full, 1);
  expect(await ask(member, ["MSET", "k", "v", other, "v"], ["WAIT", "2", "300"])).toEqual([
    "OK",
    1,
  ]);
});
