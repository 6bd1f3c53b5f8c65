/** Values above the limits on arguments and frames leave every mode in an RDB file, and come back. */

import { createHash } from "node:crypto";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { type Place, places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  type Endpoint,
  exportFrom,
  importInto,
  runLines,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

/** A reply from another member then has at most 1 MiB. */
const LIMITS = ["--max-frame", "2mb", "--proto-max-bulk-len", "1mb"];
const ELEMENTS = 50;
const ELEMENT_BYTES = 24_000;
const EXPIRY = 4_000_000_000_123;

const noise = (seed: number, outputLength = ELEMENT_BYTES) =>
  createHash("shake128", { outputLength }).update(String(seed)).digest();

async function startMembers(seats: Place[], ...flags: string[]): Promise<Endpoint[]> {
  const cluster = await startInProcess({ places: seats, flags: [...LIMITS, ...flags] });
  await cluster.ready();
  const members = cluster.members.map(({ port }) => connect(port));
  for (const { client } of members) {
    await until(() => client.call("DUMPPART", "none", 0, 0).then(String, () => false));
  }
  return members;
}

async function pushList({ client }: Endpoint): Promise<void> {
  for (let at = 0; at < ELEMENTS; at++) await client.rpush("list", noise(at));
}

async function fill(node: Endpoint): Promise<void> {
  await pushList(node);
  for (let at = 0; at < ELEMENTS; at++) {
    await node.client.hset("hash", `f${at}`, noise(at));
    await node.client.xadd("stream", `${at + 1}-1`, "f", noise(at));
  }
  await runLines(
    node,
    ...["XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader COUNT 9 STREAMS stream >"],
    ...["XTRIM stream MAXLEN 47", `PEXPIREAT stream ${EXPIRY}`, "SETRANGE string 1048570 end"],
    `HPEXPIREAT hash ${EXPIRY} FIELDS 1 f7`,
  );
}

/** Returns a checksum, because a difference of megabytes would take long to print. */
const checksumOf = async (node: Endpoint) =>
  Object.entries(await contentsOf(node, { databases: 1 }))
    .map(
      ([key, value]) => `${key} ${createHash("sha1").update(JSON.stringify(value)).digest("hex")}`,
    )
    .sort();

/** Exports a node, and returns a standalone node that has imported the file. */
async function copyOf(node: Endpoint): Promise<Endpoint> {
  const path = join(temporaryFolder(), "dump.rdb");
  await exportFrom(node, path);
  const copy = await startStandalone();
  await importInto(copy, path);
  return copy;
}

describe.each([
  ["a ring with one replica", () => startMembers(places(1, 2))],
  ["strict databases", () => startMembers(places(2), "--strict", "all")],
])("in %s", (_, start) => {
  it("large values are imported, and exported through every member", async () => {
    const [source, members] = await Promise.all([startStandalone(), start()]);
    const path = join(temporaryFolder(), "dump.rdb");
    await fill(source);
    const expected = await checksumOf(source);
    await exportFrom(source, path);
    await importInto(members[0]!, path);
    for (const member of members) expect(await checksumOf(await copyOf(member))).toEqual(expected);
    const read = ["GROUP", "group", "other", "COUNT", 1, "STREAMS", "stream", ">"];
    const reply = (await members[1]!.client.call("XREADGROUP", ...read)) as unknown[];
    expect(reply.flat(3)[1]).toBe("10-1");
  });
});

it("a list that rotates is exported and saved as one of its states", async () => {
  const folder = temporaryFolder();
  const node = await startStandalone({ dir: folder });
  await pushList(node);
  let isRotating = true;
  const rotating = (async () => {
    const { client } = connect(node.port);
    while (isRotating) await client.rpoplpush("list", "list");
  })();
  const [exported, saved] = [await copyOf(node), await startStandalone()];
  await node.client.save();
  isRotating = false;
  await rotating;
  await importInto(saved, join(folder, "dump.rdb"));
  for (const { client } of [exported, saved]) {
    const list = await client.lrangeBuffer("list", 0, -1);
    const first = list.findIndex((element) => element.equals(noise(0)));
    expect(list).toHaveLength(ELEMENTS);
    expect(list.every((_, at) => list[(first + at) % ELEMENTS]!.equals(noise(at)))).toBe(true);
  }
});

it("the error names the key and the remedy before a ring has switched", async () => {
  const flags = [...LIMITS, "--format-upgrade", "postpone"];
  const cluster = await startInProcess({ places: places(1, 2), flags });
  await cluster.ready();
  const members = cluster.members.map(({ port }) => connect(port));
  for (let at = 0; at < 2 * ELEMENTS; at++) await members[0]!.client.hset("hash", at, noise(at));
  const outcomes = await Promise.all(members.map((one) => copyOf(one).then(() => "", String)));
  expect(outcomes.join()).toMatch(
    /the key "hash" is too large for one reply .* let the cluster switch/,
  );
});

it("the error names the key and the remedy if a node does not send parts", async () => {
  const node = await startStandalone({ outputLimit: 1024 * 1024 });
  await node.client.rpush("list", ...Array.from({ length: 1500 }, (_, at) => noise(at, 1000)));
  await runLines(node, "ACL SETUSER default -dumppart");
  await expect(copyOf(node)).rejects.toThrow(
    /the key "list" is too large for one reply .* Allow the user to run DUMPPART/,
  );
});

it("an export for Redis converts a large hash, and names the streams that Redis 8.8 misreads", async (context) => {
  const [node, folder] = [await startStandalone(), temporaryFolder()];
  await fill(node);
  const exported = () => exportFrom(node, join(folder, "dump.rdb"), "--target", "redis");
  expect(await exported()).not.toContain("warning");
  const redis = await startServer(context, "redis-8.8", folder, "--sanitize-dump-payload", "yes");
  expect(await checksumOf(redis)).toEqual(await checksumOf(node));
  for (const key of ["short", "stream"])
    await node.client.xadd(key, "99-1", "f", "x".repeat(16_378));
  await node.client.xadd("harmless", "99-1", "f", "x".repeat(16_379));
  expect(await exported()).toMatch(
    /warning: Redis 8.8 and Valkey 9.1 .* streams "short", "stream" from/,
  );
});
