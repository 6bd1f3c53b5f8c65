// Tests gossip with Dynomite nodes: what they receive, and what they can and cannot change on a
// node.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { DnodeClient, request } from "./dnode-client.ts";
import { FakeCNode } from "./fake-c-node.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

/** Flags of a member whose file enables gossip; all else comes from its other flags. */
function gossiping(...lines: string[]): string[] {
  const path = join(testDirectory(), "node.yml");
  const text = [
    "dyn_o_mite:",
    ...["listen: 127.0.0.1:8102", "data_store: embedded", "enable_gossip: true"],
    ...["gos_interval: 100", ...lines],
  ];
  writeFileSync(path, `${text.join("\n  ")}\n`);
  return ["--conf-file", path, ...QUORUM];
}

/** A member of ours; the others of its ring are to be Dynomite nodes. */
async function oneOf(count: number) {
  const cluster = await startCluster({ places: places(count), flags: gossiping() });
  const [one, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  for (const member of cluster.members) await member.kill();
  // It has met nobody yet.
  await one.start();
  return { one, others };
}

const gossip = (text: string): string => `   $2014$ 0 7 0 1 1 *1 a *${text.length}\r\n${text}`;
const now = () => Math.floor(Date.now() / 1000);

/** Tokens of the members of a ring, by their ports. */
async function tokenOf(one: ClusterMember, other: ClusterMember): Promise<string> {
  const { members } = JSON.parse(await one.page("/ring"));
  const found = members.find(({ address }: { address: string }) =>
    address.endsWith(`:${other.peerPort}`),
  );
  return `${found.datacenter}$${found.rack}$${found.tokens[0]}`;
}

const count = async (one: ClusterMember, name: string): Promise<number> =>
  Number(
    new RegExp(`^ringlet_version1_${name}_total (\\d+)`, "m").exec(await one.page("/metrics"))?.[1],
  );

const stateOf = (one: ClusterMember) => one.page("/state/get_state");

/** The state that a text tells of its first record. */
const firstState = (text: string) => text.split("|")[0]!.split(",")[2];

describe("a node that gossips with Dynomite nodes", () => {
  it("is JOINING until it receives gossip, and sends first its own record, then all members", async () => {
    const { one, others } = await oneOf(2);
    expect(await stateOf(one)).toBe("State: JOINING\n");
    const c = await FakeCNode.listen(others[0]!.peerPort);
    await until(
      () => c.gossip.length > 0,
      () => one.log,
    );
    const own = (await tokenOf(one, one)).replaceAll("$", "\\$");
    expect(c.gossip[0]).toMatch(new RegExp(`^${own},1\\d{9},7,127\\.0\\.0\\.1$`));
    const peer = await DnodeClient.connect(one.peerPort);
    const theirs = await tokenOf(one, others[0]!);
    const time = now();
    peer.write(gossip(`${theirs},${time},4,127.0.0.1`));
    await until(
      () => c.gossip.some((text) => firstState(text) === "4"),
      () => c.gossip.join("\n"),
    );
    await until(
      async () => (await stateOf(one)) === "State: NORMAL\n",
      () => one.log,
    );
    expect(c.gossip.at(-1)).toMatch(
      new RegExp(
        `^${own},1\\d{9},4,127\\.0\\.0\\.1\\|${theirs.replaceAll("$", "\\$")},${time},4,127\\.0\\.0\\.1$`,
      ),
    );
    expect(await one.page("/ring")).toContain("gossip: NORMAL");
    expect(c.deaths).toEqual([]);
    peer.destroy();
  });

  it.skipIf(process.platform === "darwin")(
    "finds a node that was replaced at another address, and gossips that address",
    async () => {
      const { one, others } = await oneOf(3);
      const [left, gone] = others as [ClusterMember, ClusterMember];
      const c = await FakeCNode.listen(left.peerPort);
      const replaced = await FakeCNode.listen(gone.peerPort, undefined, "127.0.0.2");
      const peer = await DnodeClient.connect(one.peerPort);
      peer.write(gossip(`${await tokenOf(one, gone)},${now()},7,127.0.0.2`));
      await until(
        () => replaced.pings > 0,
        () => one.log,
      );
      await until(
        async () => (await one.send(["INFO", "ring"]))[0]!.includes("members_of_c_engine:2\r\n"),
        () => one.log,
      );
      expect(await one.page("/cluster_describe")).toContain('"127.0.0.2"');
      expect(await one.send(["SET", "k", "v"])).toEqual(["+OK\r\n"]);
      await until(
        () => replaced.strings.get("k") === "v" && c.strings.get("k") === "v",
        () => one.log,
      );
      // The others are told where it is.
      await until(
        () => c.gossip.some((text) => text.endsWith(",127.0.0.2") || text.includes(",127.0.0.2|")),
        () => c.gossip.join("\n"),
      );
      peer.destroy();
    },
  );

  it("ignores malformed gossip, and never takes a member, rack or token from gossip", async () => {
    const { one, others } = await oneOf(2);
    const c = await FakeCNode.listen(others[0]!.peerPort);
    await until(
      async () => (await one.send(["INFO", "ring"]))[0]!.includes("members_of_c_engine:1\r\n"),
      () => one.log,
    );
    const peer = await DnodeClient.connect(one.peerPort);
    const theirs = await tokenOf(one, others[0]!);
    const before = await one.page("/cluster_describe");
    const none = [
      ...[
        "",
        "|",
        ",,,",
        "$$",
        "x",
        "\0",
        "\xff\xfe",
        "a$b$1,2,4,h|",
        "|a$b$1,2,4,h",
        "a$b$c,2,4,h",
      ],
      ...[
        "a$b$1,2,4,",
        "a$b$1,2,99,h",
        "a$b$1,-2,4,h",
        "a$b$4294967296,2,4,h",
        "a$b$1,2,4,h i",
        "$b$1,2,4,h",
      ],
      ...[
        `a$b$1,${"9".repeat(40)},4,h`,
        `${"a$b$1,2,4,h|".repeat(2000)}a$b$1,2,4,h`,
        "a$b$1$2,3,4,h",
      ],
    ];
    peer.write(none.map(gossip).join(""));
    peer.write(request(1, ["PING"]));
    expect(await peer.answers(1)).toEqual(["+PONG\r\n"]);
    expect(await count(one, "gossip_refused")).toBe(none.length);
    expect(await stateOf(one)).toBe("State: JOINING\n");
    const inVain = [
      // A node that is no member, this node elsewhere, and a member that is reached; one of the
      // future.
      `dcx$rackx$5,${now()},4,127.0.0.9`,
      `${await tokenOf(one, one)},${now()},8,127.0.0.9`,
      `${theirs},${now()},4,127.0.0.9`,
      `${theirs},${now() + 10_000_000},8,127.0.0.9`,
    ];
    peer.write(inVain.map(gossip).join("") + gossip(inVain.join("|")));
    peer.write(request(2, ["PING"]));
    await peer.answers(1);
    expect(await one.page("/cluster_describe")).toBe(before);
    expect(one.log).toMatch(/Gossip names a node at 127\.0\.0\.9, dcx\/rackx .* not a member/);
    expect(await one.send(["SET", "k", "v"])).toEqual(["+OK\r\n"]);
    expect([c.strings.get("k"), c.deaths]).toEqual(["v", []]);
    peer.destroy();
  });
});

describe("Ringlet members with gossip enabled", () => {
  it("leave JOINING once they have connected, and send each other no gossip", async () => {
    const cluster = await startCluster({ places: places(3), flags: gossiping() });
    await cluster.ready();
    for (const member of cluster.members) {
      await until(
        async () => (await stateOf(member)) === "State: NORMAL\n",
        () => member.log,
      );
    }
    const [one] = cluster.members as [ClusterMember];
    const sent = await count(one, "gossip_out");
    await one.send(["SET", "k", "v"], ["PING"]);
    expect(await count(one, "gossip_out")).toBe(sent);
  });
});
