// Tests that members which turn out to be Dynomite nodes act as replicas: they receive client
// commands and count toward quorums.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import {
  type Cluster,
  type ClusterMember,
  type Place,
  places,
  startCluster,
} from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { DnodeClient, REQ, REQ_FORWARD, request } from "./dnode-client.ts";
import { FakeCNode } from "./fake-c-node.ts";
import { argsOf, REPLACEABLE, replacedByC, sees } from "./mixed-ring.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

/**
 * A cluster in which the members from `from` on are replaced by Dynomite nodes, seen by those that
 * are left.
 */
async function mixed(
  all: readonly Place[],
  from: number,
  flags: readonly string[] = QUORUM,
): Promise<{ cluster: Cluster; ours: readonly ClusterMember[]; theirs: readonly FakeCNode[] }> {
  const cluster = await startCluster({ places: all, flags: [...flags, ...REPLACEABLE] });
  return { cluster, ...(await replacedByC(cluster, from)) };
}

describe("two Ringlet nodes with one Dynomite node", () => {
  it("send it every write unchanged, and reply at a quorum", async () => {
    const { ours, theirs } = await mixed(places(3), 2);
    const [one, two] = ours as [ClusterMember, ClusterMember];
    const [c] = theirs as [FakeCNode];
    expect(
      await one.send(
        ["SET", "a", "1"],
        ["incrby", "a", 41],
        ["HSET", "h", "f", "v"],
        ["MSET", "b", "x", "d", "y"],
      ),
    ).toEqual(["+OK\r\n", ":42\r\n", ":1\r\n", "+OK\r\n"]);
    expect(await two.send(["GET", "a"], ["HGET", "h", "f"], ["DEL", "b"])).toEqual([
      "$2\r\n42\r\n",
      "$1\r\nv\r\n",
      ":1\r\n",
    ]);
    await until(
      () =>
        c.strings.get("a") === "42" && !c.strings.has("b") && c.hashes.get("h")?.get("f") === "v",
      () => argsOf(c).join("\n"),
    );
    expect(argsOf(c).slice(0, 4)).toEqual(["SET a 1", "incrby a 41", "HSET h f v", "MSET b x d y"]);
    expect(new Set(c.received.map(({ type, sameDc }) => `${type} ${sameDc}`))).toEqual(
      new Set([`${REQ} 1`]),
    );
    expect([c.refused, c.deaths]).toEqual([[], []]);
    for (const node of ours) {
      expect(await node.sendAtOne(["GET", "a"], ["GET", "d"])).toEqual([
        "$2\r\n42\r\n",
        "$1\r\ny\r\n",
      ]);
    }
  });

  it("reach a quorum with it if one Ringlet node is down, but not without it", async () => {
    const { ours, theirs } = await mixed(places(3), 2);
    const [one, two] = ours as [ClusterMember, ClusterMember];
    const [c] = theirs as [FakeCNode];
    await two.kill();
    expect(await one.send(["SET", "k", "v"], ["GET", "k"])).toEqual(["+OK\r\n", "$1\r\nv\r\n"]);
    expect(c.strings.get("k")).toBe("v");
    // Two that do not agree: the coordinator's own reply, as in Dynomite, and at the safe level an
    // error.
    c.strings.set("k", "other");
    expect(await one.send(["GET", "k"])).toEqual(["$1\r\nv\r\n"]);
    expect(
      await one.send(["RINGLET", "CONSISTENCY", "DC_SAFE_QUORUM", "DC_SAFE_QUORUM"], ["GET", "k"]),
    ).toEqual(["+OK\r\n", expect.stringMatching(/^-ERR Dynomite: Failed to achieve Quorum/)]);
    // Its server is gone: its error is no acknowledgement.
    c.instead = ([name]) =>
      name === "PING" ? "+PONG\r\n" : "-ERR Storage: Datastore refused connection\r\n";
    expect(await one.send(["SET", "k", "w"])).toEqual([
      expect.stringMatching(
        /^-ERR Dynomite: Failed to achieve Quorum \(2 of 3 needed, 1 answered\): the outcome of the write is unknown/,
      ),
    ]);
    await c.stop();
    await sees(one, 0);
    expect(await one.send(["SET", "k", "x"])).toEqual([
      expect.stringMatching(
        /^-ERR Dynomite: Failed to achieve Quorum \(2 of 3 needed, 1 answered\)\r/,
      ),
    ]);
  });

  it("refuse commands that it does not support, with the reason, and do not send them to it", async () => {
    const { ours, theirs } = await mixed(places(3), 2);
    const [one] = ours as [ClusterMember];
    const [c] = theirs as [FakeCNode];
    const refusal = (text: string) =>
      expect.stringMatching(
        new RegExp(
          `^-ERR Dynomite: a Dynomite node holds a replica, and .*${text}.*nothing was done`,
        ),
      );
    expect(
      await one.send(
        ["GETDEL", "k"],
        ["HSET", "h", "a", "1", "b", "2"],
        ["GET", ""],
        ["SET", "x".repeat(20_000), "v"],
        ["SELECT", "1"],
        ["SET", "k", "v"],
        ["SELECT", "0"],
        ["FLUSHALL"],
        ["WATCH", "k"],
        ["MULTI"],
        ["SET", "k", "v"],
        ["EXEC"],
        ["RINGLET", "CONSISTENCY", "DC_EACH_SAFE_QUORUM", "DC_EACH_SAFE_QUORUM"],
        ["SET", "k", "v"],
      ),
    ).toEqual([
      refusal("does not know 'getdel'"),
      refusal("does not know 'hset' with this number of arguments"),
      refusal("keys of 1 to"),
      refusal("keys of 1 to"),
      "+OK\r\n",
      refusal("there is only database 0"),
      "+OK\r\n",
      refusal("does not know 'flushall'"),
      refusal("does not support transactions or WATCH"),
      "+OK\r\n",
      "+QUEUED\r\n",
      refusal("does not support transactions or WATCH"),
      "+OK\r\n",
      refusal("do not count towards this level"),
    ]);
    expect([c.received, c.refused, c.deaths]).toEqual([[], [], []]);
  });

  it("fail requests that it does not answer by the deadline, and then reconnect", async () => {
    const { ours, theirs } = await mixed(places(3), 2, [...QUORUM, "--request-timeout-ms", "500"]);
    const [one, two] = ours as [ClusterMember, ClusterMember];
    const [c] = theirs as [FakeCNode];
    await two.kill();
    c.instead = ([name]) => (name === "PING" ? "+PONG\r\n" : "nothing");
    expect(await one.send(["SET", "k", "v"])).toEqual([
      expect.stringMatching(
        /^-ERR Dynomite: Failed to achieve Quorum .*outcome of the write is unknown/,
      ),
    ]);
    c.instead = undefined;
    await sees(one, 1);
    await until(
      async () => (await one.send(["SET", "k", "v"]))[0] === "+OK\r\n",
      () => one.log,
    );
  });

  it("support all commands again once a Ringlet node replaces it", async () => {
    const { cluster, ours, theirs } = await mixed(places(3), 2);
    const [one] = ours as [ClusterMember];
    await one.send(["SET", "k", "v"]);
    await theirs[0]!.stop();
    await cluster.members[2]!.start();
    await cluster.ready();
    await sees(one, 0);
    await until(
      async () =>
        (await one.send(["GETDEL", "k"]))[0] !== undefined &&
        !(await one.send(["GETDEL", "k"]))[0]!.startsWith("-"),
      () => one.log,
    );
    await cluster.equal();
  });
});

/** Writes, and waits until these nodes have all of it: a quorum answers before the last one has. */
async function writeAll(
  one: ClusterMember,
  theirs: readonly FakeCNode[],
  ...writes: string[][]
): Promise<void> {
  await one.send(...writes);
  await until(
    () => theirs.every((c) => writes.every((words) => argsOf(c).includes(words.join(" ")))),
    () => one.log,
  );
}

describe("replicas that differ", () => {
  it("are repaired on a Dynomite node by a read, only to the majority's value", async () => {
    const { ours, theirs } = await mixed(places(3), 2);
    const [one] = ours as [ClusterMember, ClusterMember];
    const [c] = theirs as [FakeCNode];
    await writeAll(one, theirs, ["SET", "a", "1"], ["SET", "b", "2"], ["HSET", "h", "f", "3"]);
    c.strings.set("a", "old");
    c.strings.delete("b");
    c.strings.set("gone", "still here");
    c.hashes.get("h")!.set("f", "old");
    const reads = [
      ["GET", "a"],
      ["GET", "b"],
      ["GET", "gone"],
      ["HGET", "h", "f"],
    ];
    expect(await one.send(...reads)).toEqual([
      "$1\r\n1\r\n",
      "$1\r\n2\r\n",
      "$-1\r\n",
      "$1\r\n3\r\n",
    ]);
    await until(
      () =>
        c.strings.get("a") === "1" &&
        c.strings.get("b") === "2" &&
        !c.strings.has("gone") &&
        c.hashes.get("h")!.get("f") === "3",
      () => argsOf(c).join("\n"),
    );
    expect([c.refused, c.deaths]).toEqual([[], []]);
  });

  it("are not repaired if no value has a majority, or if the value changes meanwhile", async () => {
    const { ours, theirs } = await mixed(places(3), 1);
    const [one] = ours as [ClusterMember];
    const [first, second] = theirs as [FakeCNode, FakeCNode];
    await writeAll(one, theirs, ["SET", "k", "1"], ["SET", "m", "1"]);
    first.strings.set("k", "2");
    second.strings.set("k", "3");
    first.strings.set("m", "old");
    // The value that was read is overwritten before the script runs.
    first.instead = (args) => {
      if (args[0] === "EVAL") first.strings.set("m", "newer");
      return undefined as never;
    };
    // A read asks one of the two, each in its turn, and both only where that one differs.
    await one.send(["GET", "k"]);
    await until(async () => {
      await one.send(["GET", "m"]);
      return argsOf(first).includes("GET m");
    });
    await until(
      () => first.received.some(({ args }) => args[0] === "EVAL"),
      () => argsOf(first).join("\n"),
    );
    const evals = [first, second].flatMap(({ received }) =>
      received.filter(({ args }) => args[0] === "EVAL").map(({ args }) => args[3]),
    );
    expect(evals).toEqual(["m"]);
    expect([first.strings.get("m"), first.strings.get("k"), second.strings.get("k")]).toEqual([
      "newer",
      "2",
      "3",
    ]);
  });

  it("are repaired on this node if all Dynomite nodes agree on another value", async () => {
    const { ours, theirs } = await mixed(places(3), 1);
    const [one] = ours as [ClusterMember];
    await writeAll(one, theirs, ["SET", "k", "1"], ["SET", "gone", "1"], ["HSET", "h", "f", "1"]);
    for (const c of theirs) {
      c.strings.set("k", "2");
      c.strings.delete("gone");
      c.hashes.get("h")!.set("f", "2");
    }
    await one.send(["GET", "k"], ["GET", "gone"], ["HGET", "h", "f"]);
    await until(
      async () =>
        String(await one.sendAtOne(["GET", "k"], ["GET", "gone"], ["HGET", "h", "f"])) ===
        "$1\r\n2\r\n,$-1\r\n,$1\r\n2\r\n",
      () => one.log,
    );
  });
});

describe("one Ringlet node among Dynomite nodes", () => {
  it("serves immediately after a start, and reports that catch-up is off", async () => {
    const { cluster, ours, theirs } = await mixed(places(3), 1);
    const [one] = ours as [ClusterMember];
    await one.kill();
    await one.start();
    await cluster.ready();
    await sees(one, 2);
    const [first, second] = theirs as [FakeCNode, FakeCNode];
    for (const c of [first, second]) c.strings.set("old", "theirs");
    expect(await one.send(["GET", "old"], ["SET", "new", "n"], ["INCR", "n"])).toEqual([
      "$6\r\ntheirs\r\n",
      "+OK\r\n",
      ":1\r\n",
    ]);
    await until(
      () =>
        [first, second].every((c) => c.strings.get("new") === "n" && c.strings.get("n") === "1"),
      () => [first, second].map(argsOf).join("\n"),
    );
    expect(await one.page("/ring")).toContain("catch-up: off");
  });

  it("forwards a write to one Dynomite node of another datacenter, which replicates it", async () => {
    const { ours, theirs } = await mixed([...places(1), ...places(2, 1, "dc2")], 1);
    const [one] = ours as [ClusterMember];
    expect(await one.send(["SET", "k", "v"], ["GET", "k"])).toEqual(["+OK\r\n", "$1\r\nv\r\n"]);
    const all = () => theirs.flatMap(({ received }) => received);
    await until(
      () => all().length > 0,
      () => "nothing was forwarded",
    );
    expect(all()).toEqual([{ type: REQ_FORWARD, sameDc: "0", args: ["SET", "k", "v"] }]);
  });

  it("sends a write once to each node of another datacenter that also has Ringlet nodes", async () => {
    const { ours, theirs } = await mixed([...places(2), ...places(2, 1, "dc2")], 3);
    const [one, , far] = ours as [ClusterMember, ClusterMember, ClusterMember];
    const [c] = theirs as [FakeCNode];
    expect(await one.send(["SET", "k", "v"], ["INCR", "n"])).toEqual(["+OK\r\n", ":1\r\n"]);
    await until(
      () => c.received.length >= 2,
      () => argsOf(c).join("\n"),
    );
    expect(c.received).toEqual([
      { type: REQ, sameDc: "0", args: ["SET", "k", "v"] },
      { type: REQ, sameDc: "0", args: ["INCR", "n"] },
    ]);
    let held: string[] = [];
    await until(
      async () => {
        held = await far.sendAtOne(["GET", "k"], ["GET", "n"]);
        return held.join() === "$1\r\nv\r\n,$1\r\n1\r\n";
      },
      () => held.join(),
    );
  });

  it("sends at most conn_msg_rate requests per second to another datacenter, in order", async () => {
    const path = join(testDirectory(), "node.yml");
    const conf = ["dyn_o_mite:", "listen: 127.0.0.1:8102", "data_store: embedded"];
    writeFileSync(path, `${[...conf, "conn_msg_rate: 4"].join("\n  ")}\n`);
    const { ours, theirs } = await mixed([...places(1), ...places(1, 1, "dc2")], 1, [
      ...["--conf-file", path, ...QUORUM],
    ]);
    const [one] = ours as [ClusterMember];
    const [far] = theirs as [FakeCNode];
    const beganAt = performance.now();
    const writes = Array.from({ length: 12 }, (_, i) => ["SET", "k", String(i)]);
    await one.send(...writes);
    const seconds = () => (performance.now() - beganAt) / 1000;
    while (far.received.length < writes.length) {
      const count = far.received.length;
      // Those of the first second may all go at once.
      expect(count).toBeLessThanOrEqual(4 + 4 * seconds());
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(far.received.map(({ args }) => args)).toEqual(writes);
  });

  it("refuses Dynomite nodes if its datacenter has more than three racks, or the hash is murmur3", async () => {
    for (const [all, flags, reason] of [
      [places(4), QUORUM, "4 racks"],
      [places(3), [...QUORUM, "--hash", "murmur3"], "hash is murmur3"],
    ] as const) {
      const cluster = await startCluster({ places: all, flags: [...flags, ...REPLACEABLE] });
      const last = cluster.members.at(-1)!;
      await last.kill();
      const c = await FakeCNode.listen(last.peerPort);
      await cluster.members[0]!.logs(new RegExp(`PEER_VERSION_1.*${reason}`));
      expect(c.received).toEqual([]);
    }
  });
});

describe("a slow Ringlet node", () => {
  it("is not mistaken for a Dynomite node", async () => {
    const cluster = await startCluster({ places: places(3), flags: QUORUM });
    await cluster.ready();
    const [one, , three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    three.pause();
    // It has been dialled again, has said nothing, and is asked for a PING.
    await until(
      async () => /^ringlet_version1_requests_out_total [1-9]/m.test(await one.page("/metrics")),
      () => one.log,
    );
    three.goOn();
    await until(
      async () => (await one.send(["INFO", "ring"]))[0]!.includes("members_up:3\r\n"),
      () => one.log,
    );
    expect((await one.send(["INFO", "ring"]))[0]).toContain("members_of_c_engine:0\r\n");
    expect(one.log).not.toContain("Dynomite node is up");
    expect(await one.send(["SET", "k", "v"], ["GETDEL", "k"])).toEqual(["+OK\r\n", "$1\r\nv\r\n"]);
  });
});

describe("a forwarded write of a Dynomite node", () => {
  it("is passed on to the Dynomite nodes in the other racks, but not to other datacenters", async () => {
    const { ours, theirs } = await mixed([...places(2), ...places(1, 1, "dc2")], 1);
    const [one] = ours as [ClusterMember];
    const [near, far] = theirs as [FakeCNode, FakeCNode];
    const peer = await DnodeClient.connect(one.peerPort);
    peer.write(request(1, ["SET", "k", "v"], REQ_FORWARD) + request(2, ["INCR", "n"], REQ_FORWARD));
    peer.write(request(3, ["SET", "plain", "p"]));
    expect(await peer.answers(3)).toEqual(["+OK\r\n", ":1\r\n", "+OK\r\n"]);
    await until(
      () => near.received.length >= 2,
      () => argsOf(near).join("\n"),
    );
    expect(near.received).toEqual([
      { type: REQ, sameDc: "1", args: ["SET", "k", "v"] },
      { type: REQ, sameDc: "1", args: ["INCR", "n"] },
    ]);
    expect(far.received).toEqual([]);
    expect(await one.sendAtOne(["GET", "k"], ["GET", "n"])).toEqual(["$1\r\nv\r\n", "$1\r\n1\r\n"]);
    peer.destroy();
  });
});

describe("clients of a mixed ring", () => {
  it("leave all replicas equal when each writes its own keys concurrently", async () => {
    const { ours, theirs } = await mixed(places(3), 2);
    const [c] = theirs as [FakeCNode];
    const CLIENTS = 8;
    const ROUNDS = 40;
    await Promise.all(
      Array.from({ length: CLIENTS }, async (_, client) => {
        const node = ours[client % ours.length]!;
        const commands = Array.from({ length: ROUNDS }, (_, i) => [
          ["SET", `s${client}`, String(i)],
          ["INCR", `n${client}`],
        ]).flat();
        const replies = await node.send(...commands);
        expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
      }),
    );
    for (let client = 0; client < CLIENTS; client++) {
      await until(
        () => c.strings.get(`n${client}`) === String(ROUNDS),
        () => `n${client} is ${c.strings.get(`n${client}`)} there`,
      );
      // The counter may have come over the link of another member.
      await expect.poll(() => c.strings.get(`s${client}`)).toBe(String(ROUNDS - 1));
      for (const node of ours) {
        const wanted = [`$2\r\n${ROUNDS}\r\n`, `$2\r\n${ROUNDS - 1}\r\n`];
        await until(
          async () =>
            String(await node.sendAtOne(["GET", `n${client}`], ["GET", `s${client}`])) ===
            String(wanted),
          () => `a replica of ours lacks a write of client ${client}`,
        );
      }
    }
    expect([c.refused, c.deaths]).toEqual([[], []]);
  });
});
