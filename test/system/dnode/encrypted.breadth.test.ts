// Tests secure_server_option: Dynomite nodes that encrypt their outgoing connections, and Ringlet
// members that share their key.
import { generateKeyPairSync } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { type ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { DnodeClient, REQ, REQ_FORWARD, request } from "./dnode-client.ts";
import { FakeCNode } from "./fake-c-node.ts";
import { REPLACEABLE, replacedByC } from "./mixed-ring.ts";
import { SessionKey } from "./session-key.ts";

/** Makes a key, and returns where it is. */
function makeKey(directory: string, bits: number, name = `${bits}.pem`): string {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: bits });
  const path = join(directory, name);
  writeFileSync(path, privateKey.export({ type: "pkcs1", format: "pem" }));
  return path;
}

/** Flags of a member whose file says how it encrypts; all else comes from its other flags. */
function confFlags(directory: string, option: string, key: string, ...lines: string[]): string[] {
  const path = join(directory, `${Math.random()}.yml`);
  const text = [
    "dyn_o_mite:",
    ...["listen: 127.0.0.1:8102", "data_store: embedded", `secure_server_option: ${option}`],
    ...[`pem_key_file: ${key}`, ...lines],
  ];
  writeFileSync(path, `${text.join("\n  ")}\n`);
  return ["--conf-file", path];
}

describe("a Dynomite node that encrypts", () => {
  it.each([
    ["all", 1024, 16_384],
    ["datacenter", 2048, 16_384],
    ["rack", 1024, 512],
  ])(
    "is served under %s, with a key of %d bits and buffers of %d bytes",
    async (option, bits, mbufBytes) => {
      const directory = testDirectory();
      const key = makeKey(directory, bits);
      const flags = confFlags(directory, option, key, `mbuf_size: ${mbufBytes}`);
      const cluster = await startCluster({ places: places(1), flags });
      await cluster.ready();
      const node = cluster.members[0]!;
      const session = new SessionKey(readFileSync(key, "utf8"), mbufBytes);
      const peer = await DnodeClient.connect(node.peerPort, session.open);
      const big = "0123456789".repeat(10_000);
      peer.write(
        session.request(1, ["SET", "k", big]) +
          session.request(2, ["GET", "k"], REQ_FORWARD) +
          session.request(3, ["STRLEN", "k"]),
      );
      const answers = await peer.frames(3);
      expect(answers.map(({ id, flags: encrypted, payload }) => [id, encrypted, payload])).toEqual([
        [1, 1, "+OK\r\n"],
        [2, 1, `$${big.length}\r\n${big}\r\n`],
        [3, 1, `:${big.length}\r\n`],
      ]);
      peer.destroy();
      expect(node.log).toMatch(
        bits === 1024 ? /too short to be safe/ : /makes Dynomite nodes crash/,
      );
    },
  );

  it("is disconnected if its frames cannot be decrypted, and the node keeps running", async () => {
    const directory = testDirectory();
    const key = makeKey(directory, 1024);
    const other = makeKey(directory, 1024, "other.pem");
    const flags = confFlags(directory, "all", key);
    const cluster = await startCluster({ places: places(1), flags });
    await cluster.ready();
    const node = cluster.members[0]!;
    const [pem, otherPem] = [readFileSync(key, "utf8"), readFileSync(other, "utf8")];
    const attempts = [
      // Its key is another one.
      new SessionKey(otherPem).request(1, ["PING"]),
      // No key has come.
      new SessionKey(pem).frame(1, "x".repeat(32), "d"),
      new SessionKey(pem).frame(1, "x".repeat(32)),
      new SessionKey(pem).frame(1, "not whole blocks"),
      new SessionKey(pem).frame(1, ""),
      new SessionKey(pem).frame(1, "x".repeat(32), "y".repeat(128)),
      // All must encrypt.
      request(1, ["PING"]),
    ];
    for (const [i, bytes] of attempts.entries()) {
      const peer = await DnodeClient.connect(node.peerPort);
      peer.write(bytes);
      expect([i, await peer.closed()]).toEqual([i, ""]);
      peer.destroy();
    }
    const page = await node.page("/metrics");
    expect(page).toMatch(
      new RegExp(
        `^ringlet_version1_\\w*closed\\w*\\{.*DECRYPT_FAILED.*\\} ${attempts.length}$`,
        "m",
      ),
    );
    const session = new SessionKey(pem);
    const peer = await DnodeClient.connect(node.peerPort, session.open);
    peer.write(session.request(1, ["PING"]));
    expect(await peer.answers(1)).toEqual(["+PONG\r\n"]);
    peer.destroy();
  });

  it("may use the second half of the session key as its IV, and receives replies with that IV", async () => {
    const directory = testDirectory();
    const key = makeKey(directory, 1024);
    const cluster = await startCluster({
      places: places(1),
      flags: confFlags(directory, "all", key),
    });
    await cluster.ready();
    const session = new SessionKey(readFileSync(key, "utf8"), "whole");
    const peer = await DnodeClient.connect(cluster.members[0]!.peerPort, session.open);
    const big = "0123456789".repeat(10_000);
    const commands = [["PING"], ["SET", "k", big], ["GET", "k"], ["GET", "none"]];
    peer.write(commands.map((args, i) => session.request(i, args)).join(""));
    const answers = ["+PONG\r\n", "+OK\r\n", `$${big.length}\r\n${big}\r\n`, "$-1\r\n"];
    expect(await peer.answers(4)).toEqual(answers);
    peer.destroy();
  });

  it("may send plain text if secure_server_option is datacenter", async () => {
    const directory = testDirectory();
    const flags = confFlags(directory, "datacenter", makeKey(directory, 1024));
    const cluster = await startCluster({ places: places(1), flags });
    await cluster.ready();
    const peer = await DnodeClient.connect(cluster.members[0]!.peerPort);
    peer.write(request(1, ["PING"]));
    expect(await peer.answers(1)).toEqual(["+PONG\r\n"]);
    peer.destroy();
  });
});

describe("members that share a key", () => {
  it.each(["all", "rack", "datacenter"])("encrypt their links under %s", async (option) => {
    const directory = testDirectory();
    const key = makeKey(directory, 3072);
    const flags = [
      ...confFlags(directory, option, key),
      ...["--require-encryption", "yes", "--write-consistency", "dc_quorum"],
    ];
    const cluster = await startCluster({ places: places(3), flags });
    await cluster.ready();
    expect(await cluster.members[0]!.send(["SET", "k", "x".repeat(100_000)])).toEqual(["+OK\r\n"]);
    await cluster.equal();
    const { members } = JSON.parse(await cluster.members[0]!.page("/ring"));
    expect(members.map(({ encrypted }: { encrypted: boolean | null }) => encrypted)).toEqual([
      null,
      true,
      true,
    ]);
  });

  it("refuse a member with another key, and both sides log the reason", async () => {
    const directory = testDirectory();
    const keys = [makeKey(directory, 2048, "one.pem"), makeKey(directory, 2048, "two.pem")];
    const cluster = await startCluster({
      places: places(2),
      flagsOf: (i) => confFlags(directory, "all", keys[i]!),
    });
    for (const member of cluster.members) await member.logs(/\(SECRET_MISMATCH\)/);
  });
});

describe("a node does not start", () => {
  it.each([
    ["a missing key file", () => "missing.pem", /pem_key_file: the file cannot be read: ENOENT/],
    [
      "a file that is not a key",
      (directory: string) => join(directory, "none.pem"),
      /pem_key_file: .* cannot be used/,
    ],
    [
      "a key of 512 bits",
      (directory: string) => makeKey(directory, 512),
      /not an RSA key of 1024 bits or more/,
    ],
  ])("with %s", async (_, keyOf, message) => {
    const directory = testDirectory();
    writeFileSync(join(directory, "none.pem"), "nothing\n");
    const [port] = await freePorts(1);
    const { code, stderr } = await runRinglet([
      ...["serve", "--listen", "127.0.0.1:0", "--tokens", "0"],
      ...["--dyn-listen", `127.0.0.1:${port}`],
      ...confFlags(directory, "all", keyOf(directory)),
    ]);
    expect(stderr).toMatch(message);
    expect(code).toBe(2);
  });
});

describe("Dynomite members that encrypt", () => {
  it("receive everything encrypted under all, including a value larger than one buffer", async () => {
    const directory = testDirectory();
    const key = makeKey(directory, 1024);
    const pem = readFileSync(key, "utf8");
    const flags = [
      ...confFlags(directory, "all", key),
      ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
    ];
    const cluster = await startCluster({ places: places(3), flags: [...flags, ...REPLACEABLE] });
    const [one, two, three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    await three.kill();
    const c = await FakeCNode.listen(three.peerPort, pem);
    await until(
      async () => (await one.send(["INFO", "ring"]))[0]!.includes("members_of_c_engine:1\r\n"),
      () => one.log,
    );
    await two.kill();
    const big = "0123456789".repeat(5000);
    expect(await one.send(["SET", "k", big], ["STRLEN", "k"], ["GET", "k"])).toEqual([
      "+OK\r\n",
      `:${big.length}\r\n`,
      `$${big.length}\r\n${big}\r\n`,
    ]);
    expect(c.strings.get("k")).toBe(big);
    expect([c.decrypted, c.deaths]).toEqual([c.received.length + c.pings, []]);
  });

  it("in another datacenter each receive a large write directly, because forwarding would lose it", async () => {
    const directory = testDirectory();
    const key = makeKey(directory, 1024);
    const cluster = await startCluster({
      places: [...places(1), ...places(2, 1, "dc2")],
      flags: [...confFlags(directory, "all", key), ...REPLACEABLE],
    });
    const { ours, theirs } = await replacedByC(cluster, 1, readFileSync(key, "utf8"));
    const big = "0123456789".repeat(2000);
    expect(await ours[0]!.send(["SET", "big", big], ["SET", "small", "s"])).toEqual([
      "+OK\r\n",
      "+OK\r\n",
    ]);
    const has = (c: FakeCNode) => c.strings.get("big") === big;
    await until(
      () => theirs.every(has) && theirs.some((c) => c.strings.has("small")),
      () => JSON.stringify(theirs.map(({ strings }) => [...strings.keys()])),
    );
    const sent = theirs.flatMap(({ received }) =>
      received.map(({ type, args }) => [args[1], type]),
    );
    expect(sent).toEqual([
      ["big", REQ],
      ["small", REQ_FORWARD],
      ["big", REQ],
    ]);
  });

  it("receive nothing if the cluster has a secret and dnode encryption is off", async () => {
    const cluster = await startCluster({
      places: places(3),
      secretOf: () => "a secret of the test",
    });
    const [one, , three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    await three.kill();
    const c = await FakeCNode.listen(three.peerPort);
    await one.logs("PEER_VERSION_1");
    // But for what each dial asks to find out who is there, and tells nobody anything.
    expect([c.received, c.pings]).toEqual([[], 0]);
  });
});
