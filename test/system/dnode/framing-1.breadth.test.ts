// Tests a ring whose links use only framing version 1. Members treat each other as Dynomite nodes,
// and clients must see no difference.
import { describe, expect, it } from "vitest";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { FakeCNode } from "./fake-c-node.ts";
import { REPLACEABLE } from "./mixed-ring.ts";

const FLAGS = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
const FRAMING_1 = [...FLAGS, "--link-framing", "1"];

/** Waits until a member is linked with so many Dynomite nodes. */
async function sees(member: ClusterMember, count: number): Promise<void> {
  let info = "";
  await until(
    async () => {
      [info = ""] = await member.send(["INFO", "ring"]);
      return info.includes(`members_of_c_engine:${count}\r\n`);
    },
    () => `${info}\n${member.log}`,
  );
}

describe("three racks over version 1 frames", () => {
  it("answer pipelines in order, whichever member runs the commands, and hold the same data", async () => {
    const { members } = await startCluster({ places: places(3), flags: FRAMING_1 });
    const [one, two, three] = members as [ClusterMember, ClusterMember, ClusterMember];
    for (const member of members) await member.ready();
    const commands: string[][] = [];
    const wanted: string[] = [];
    for (let i = 0; i < 400; i++) {
      const key = `k${i % 7}`;
      commands.push(["SET", key, String(i)], ["GET", key], ["INCR", key], ["GET", key]);
      wanted.push("+OK\r\n", bulk(i), `:${i + 1}\r\n`, bulk(i + 1));
      if (i % 10 === 0) {
        commands.push(["DEL", key], ["GET", key]);
        wanted.push(":1\r\n", "$-1\r\n");
      }
    }
    expect(await one.send(...commands)).toEqual(wanted);
    const gets = Array.from({ length: 7 }, (_, i) => ["GET", `k${i}`]);
    const held = await one.sendAtOne(...gets);
    for (const member of [two, three]) {
      let other: string[] = [];
      await until(
        async () => {
          other = await member.sendAtOne(...gets);
          return other.join() === held.join();
        },
        () => `${held.join()} | ${other.join()}`,
      );
    }
    // The kernel has made the requests.
    const page = await one.page("/metrics");
    const byKernel = /^ringlet_ring_commands(?:_total)?{by="kernel"} (\d+)/m.exec(page)?.[1];
    expect(Number(byKernel)).toBeGreaterThan(1000);
  });

  it("have a quorum with one member down, but not with two", async () => {
    const { members } = await startCluster({ places: places(3), flags: FRAMING_1 });
    const [one, two, three] = members as [ClusterMember, ClusterMember, ClusterMember];
    // Until a node has seen what the others are, it answers no reads.
    for (const member of members) await sees(member, 2);
    await two.kill();
    await sees(one, 1);
    expect(await one.send(["SET", "k", "v"], ["GET", "k"])).toEqual(["+OK\r\n", bulk("v")]);
    expect(await three.sendAtOne(["GET", "k"])).toEqual([bulk("v")]);
    await three.kill();
    await sees(one, 0);
    expect(await one.send(["SET", "k", "w"])).toEqual([
      expect.stringMatching(/^-ERR Dynomite: Failed to achieve Quorum \(2 of 3 needed, 1 answered/),
    ]);
  });

  it("accept a version 2 member, which treats them as Dynomite nodes", async () => {
    const { members } = await startCluster({
      places: places(3),
      flags: FLAGS,
      flagsOf: (index: number) => (index === 0 ? [] : ["--link-framing", "1"]),
    });
    for (const member of members) await sees(member, 2);
    const [one, two] = members as [ClusterMember, ClusterMember];
    expect(await one.send(["SET", "k", "v"], ["GET", "k"])).toEqual(["+OK\r\n", bulk("v")]);
    expect(await two.send(["GET", "k"], ["SET", "k", "w"])).toEqual([bulk("v"), "+OK\r\n"]);
    expect(await one.send(["GET", "k"])).toEqual([bulk("w")]);
  });
});

describe("a Ringlet node with two Dynomite nodes", () => {
  it("counts matching replies, and asks again if they differ", async () => {
    const { members } = await startCluster({
      places: places(3),
      flags: [...FLAGS, ...REPLACEABLE],
    });
    const [one, ...others] = members as [ClusterMember, ...ClusterMember[]];
    const theirs: FakeCNode[] = [];
    for (const member of others) {
      await member.kill();
      theirs.push(await FakeCNode.listen(member.peerPort));
    }
    await sees(one, 2);
    await one.ready();
    const sets = Array.from({ length: 300 }, (_, i) => ["SET", `k${i}`, "v"]);
    expect(new Set(await one.send(...sets))).toEqual(new Set(["+OK\r\n"]));
    for (const node of theirs) {
      await until(() => node.strings.size === 300);
      // The two others agree on something else: that is the reply, as in Dynomite.
      node.strings.set("k1", "newer");
      node.strings.delete("k2");
    }
    const gets = ["k0", "k1", "k2", "k3"].map((key) => ["GET", key]);
    expect(await one.send(...gets)).toEqual([bulk("v"), bulk("newer"), "$-1\r\n", bulk("v")]);
    // One of them is silent for a while, and answers what came later: its requests have failed, and
    // the others decide.
    theirs[0]!.instead = ([name, key]) => (name === "GET" && key === "k0" ? "nothing" : "+OK\r\n");
    expect(await one.send(["GET", "k0"], ["SET", "k9", "x"])).toEqual([bulk("v"), "+OK\r\n"]);
    expect(theirs.map(({ refused, deaths }) => [refused, deaths])).toEqual([
      [[], []],
      [[], []],
    ]);
  });
});

const bulk = (value: string | number): string => `$${String(value).length}\r\n${value}\r\n`;
