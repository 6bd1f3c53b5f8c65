// Tests that incompatible nodes refuse each other, and that both log the reason.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { type ClusterOptions, places, startCluster } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";

/** Each case: the mismatch, the cluster options, and the message that both logs must contain. */
const CASES: readonly (readonly [string, Omit<ClusterOptions, "places">, RegExp])[] = [
  ["different secrets", { secretOf: (i) => `the secret of node ${i}` }, /secret/],
  [
    "a secret on one side only",
    { secretOf: (i) => (i === 0 ? "known to one node" : undefined) },
    /secret/,
  ],
  [
    "different cluster names",
    { flagsOf: (i) => ["--cluster-name", `cluster${i}`] },
    /belongs to the cluster \\?"cluster[01]/,
  ],
  [
    "different hashes",
    { flagsOf: (i) => ["--hash", i === 0 ? "murmur3" : "md5"] },
    /it has --hash (md5|murmur3), and this node has --hash (murmur3|md5)\. All members need the same/,
  ],
  [
    "the hash slot on one side only",
    { flagsOf: (i) => (i === 0 ? ["--hash", "slot"] : []) },
    /it has --hash (slot|murmur), and this node has --hash (murmur|slot)/,
  ],
  [
    "different hash tags",
    { flagsOf: (i) => (i === 0 ? ["--hash-tag", "{}"] : []) },
    /it has --hash-tag (\{\}|none), and this node has --hash-tag (none|\{\})/,
  ],
  [
    "hsieh_signed on one side only",
    { flagsOf: (i) => ["--hash", i === 0 ? "hsieh" : "hsieh_signed"] },
    /it has --hash hsieh(_signed)?, and this node has --hash hsieh/,
  ],
];

describe("two nodes refuse each other if they have", () => {
  it.each(CASES)("%s", async (_, options, reason) => {
    // A write waits so long for the other node before it is refused.
    const flags = ["--request-timeout-ms", "200"];
    const { members } = await startCluster({ ...options, places: places(2), flags });
    for (const member of members) {
      await member.logs(reason);
      expect(await member.status("/readyz")).toBe(503);
      expect(await member.send(["SET", "a", "1"])).toEqual([expect.stringMatching(/^-/)]);
    }
  });

  it("the same tokens in the same rack", async () => {
    const place = { datacenter: "dc1", rack: "r1", tokens: "0" };
    // Each takes the other one for a member of another rack.
    const { members } = await startCluster({
      places: [place, place],
      seedOf: (seed) => seed.replace(":r1:", ":r2:"),
    });
    for (const member of members) await member.logs("the tokens collide");
  });
});

it("nodes that require encryption connect if they have a secret", async () => {
  const cluster = await startCluster({
    places: places(2),
    flags: ["--require-encryption", "yes"],
    secretOf: () => "a secret that all of them have",
  });
  await cluster.ready();
  for (const member of cluster.members) await member.logs('"encrypted":true');
});

describe("a node does not start", () => {
  it("if it requires encryption and has no secret", async () => {
    const { code, stdout, stderr } = await runRinglet([
      ...["serve", "--listen", "127.0.0.1:0", "--dyn-listen", "127.0.0.1:18101"],
      ...["--tokens", "0", "--require-encryption", "yes"],
    ]);
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toMatch(
      /^ringlet: [^\n]*requireEncryption: [^\n]*\(--cluster-secret-file or RINGLET_CLUSTER_SECRET\)[^\n]*\n$/,
    );
  });

  it("with hsieh on data that was placed by the hsieh of earlier releases", async () => {
    const folder = await mkdtemp(join(tmpdir(), "ringlet-hsieh-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const flags = ["--data", folder, "--hash", "hsieh_signed"];
    const { members } = await startCluster({ places: places(1), flags });
    expect(await members[0]!.send(["SET", "café", "1"])).toEqual(["+OK\r\n"]);
    await members[0]!.stop();
    const { code, stdout, stderr } = await runRinglet([
      ...["serve", "--listen", "127.0.0.1:0", "--dyn-listen", "127.0.0.1:0"],
      ...["--cluster-name", "tested", "--datacenter", "dc1", "--rack", "r1", "--tokens", "0"],
      ...["--data", folder, "--hash", "hsieh"],
    ]);
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toMatch(
      /^ringlet: [^\n]*nothing was changed: set hash: hsieh_signed [^\n]* snapshot [^\n]*\n$/,
    );
    await members[0]!.start();
    expect(await members[0]!.send(["GET", "café"])).toEqual(["$1\r\n1\r\n"]);
  });

  it("with the tokens of another member of its rack", async () => {
    const { code, stdout, stderr } = await runRinglet([
      ...["serve", "--listen", "127.0.0.1:0", "--dyn-listen", "127.0.0.1:18101"],
      ...["--rack", "r1", "--datacenter", "dc1", "--tokens", "5"],
      ...["--dyn-seeds", "127.0.0.1:18102:r1:dc1:5"],
    ]);
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toMatch(/^ringlet: [^\n]*token 5 appears twice in rack r1 of dc1[^\n]*\n$/);
  });
});
