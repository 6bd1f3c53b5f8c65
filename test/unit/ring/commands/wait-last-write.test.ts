// Tests which write WAIT and WAITAOF refer to, after commands that write nothing.

import { expect, it } from "vitest";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { strictRing } from "../membership/strict-ring.ts";
import { QUORUM } from "../simulated-ring.ts";
import { startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const limitMemory = ({ served }: SimNode, bytes: number) =>
  served!.node.settings.set("maxMemoryBytes", bytes);

it("follows the last write across SELECT between ring and strict databases", async () => {
  const ring = await strictRing(places({ dc1: 3 }), { ...QUORUM, strictDatabases: "1" });
  const [member, ...others] = ring.nodes as [SimNode, SimNode, SimNode];
  const follower = others.find(({ served }) => !served!.dispatcher.strict!.group.leads)!;
  const client = await ring.connect(member);
  limitMemory(follower, 1);
  expect.soft(await client.run("SET k v", "SELECT 1", "GET k", "WAIT 2 700")).toBe(1);
  expect(await client.run("MULTI", "WAIT 2 0", "EXEC")).toEqual([0]);
  // A full member still applies the log.
  expect(await client.run("SET k v", "WAIT 2 700")).toBe(2);
  expect(await client.run("SELECT 0", "WAIT 2 700")).toBe(2);
  expect(await client.run("SET k w", "WAIT 2 700")).toBe(1);
});

it("does not count a member that lacks a strict write, in a ring database", async () => {
  const ring = await strictRing(places({ dc1: 3 }), { ...QUORUM, strictDatabases: "1" });
  const leader = ring.nodes.find(({ served }) => served!.dispatcher.strict!.group.leads)!;
  const [member, lagging] = ring.nodes.filter((node) => node !== leader);
  const client = await ring.connect(member!);
  ring.network.block(leader.host, lagging!.host);
  expect(await client.run("SELECT 1", "SET k v", "SELECT 0", "WAIT 2 200")).toBe(1);
  ring.network.unblock(leader.host, lagging!.host);
  expect(await client.run("WAIT 2 0")).toBe(2);
});

it("covers the write before a script or a transaction on other owners", async () => {
  const { connect, finish, replicasOf } = await startRing({ places: TWO_PER_RACK });
  const [member, , full] = replicasOf("k");
  const keys = Array.from({ length: 50 }, (_, i) => `${i}:other:key`);
  const other = keys.find((key) => !replicasOf(key).includes(full!))!;
  const client = await connect(member!);
  const run = async (lines: string) =>
    (await finish(client(...lines.split(";").map((line) => line.split(" "))))).at(-1);
  limitMemory(full!, 1);
  const script = `EVAL return(1) 1 ${other}`;
  expect([await run(script), await run("WAIT 2 300")]).toEqual([1, 2]);
  for (const level of ["DC_QUORUM", "DC_ONE"]) {
    await run(`RINGLET CONSISTENCY ${level}`);
    for (const reads of [
      [script],
      [`MULTI;GET ${other};EXEC`],
      ["MULTI", `GET ${other}`, "EXEC"],
    ]) {
      for (const lines of ["SET k v", ...reads]) await run(lines);
      expect.soft(await run("WAIT 2 300"), `${level} ${reads}`).toBe(1);
      expect([await run(`SET ${other} v`), await run("WAIT 2 300")]).toEqual(["OK", 2]);
    }
  }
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
