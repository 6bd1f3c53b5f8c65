// Tests eviction, warnings and errors near the memory capacity, in each mode.
import { expect, it, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { startInProcess } from "./in-process.ts";

const MIB = 2 ** 20;
const VALUE = "x".repeat(100_000);
const OOM = "OOM command not allowed when used memory > 'maxmemory'.";

const statusAt = async (address: string) => {
  const { stdout, code } = await runInProcess(["status", "--node", address]);
  return `${code} ${stdout.replace(/\s+/g, " ")}`;
};

const metricIn = (page: string, name: string) =>
  Number(new RegExp(`^ringlet_memory_${name} (\\S+)$`, "m").exec(page)![1]);

it("a strict cluster warns below its ceiling, and then evicts instead of refusing", async () => {
  const cluster = await startInProcess({
    places: places(3),
    flags: ["--strict", "all", "--memory-ceiling", "32mb"],
  });
  await cluster.ready();
  const members = cluster.members as readonly ClusterMember[];
  const first = members[0]!;
  const status = () => statusAt(`127.0.0.1:${first.port}`);
  let keys = 0;
  const write = async (count: number, value = VALUE) => {
    for (const end = keys + count; keys < end; keys++) {
      expect(await members[keys % 3]!.send(["SET", keys, value])).toEqual(["+OK\r\n"]);
    }
  };

  await write(150);
  expect(metricIn(await first.page("/metrics"), "nearly_full")).toBe(0);
  await write(25);
  const warning =
    /has used 8\d% of the capacity that --memory-ceiling \(32.*? Delete keys, raise --memory-ceiling/;
  await expect.poll(status).toMatch(new RegExp(`^0 Healthy(.*? ${warning.source}){3}`));
  await first.logs("of the capacity that --memory-ceiling");
  expect(metricIn(await first.page("/metrics"), "nearly_full")).toBe(1);
  expect(await first.status("/readyz")).toBe(200);

  // The second limit is accepted, but the ceiling comes first.
  const policy = ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "8gb"];
  for (const member of members) await member.send(policy);
  await write(150);
  await write(3, "x".repeat(5 * MIB));
  await expect.poll(status).not.toContain("capacity that");
  const digests = async () =>
    new Set(
      await Promise.all(members.map(async (one) => `${await one.send(["RINGLET", "DIGEST"])}`)),
    );
  await expect.poll(async () => (await digests()).size).toBe(1);
  const page = await first.page("/metrics");
  expect(metricIn(page, "used_bytes")).toBeGreaterThan(10 * MIB);
  await cluster.stop();
});

it.each([
  [{ memoryCeiling: "32mb" }, "--memory-ceiling"],
  [{ memoryCeiling: "32mb", maxmemory: "1gb" }, "--memory-ceiling"],
  [{ memoryCeiling: "32mb", strict: "all" }, "--memory-ceiling"],
  [{ memoryCeiling: "32mb", maxmemory: "8mb" }, "--maxmemory"],
  [{ maxmemory: "8mb", strict: "all" }, "--maxmemory"],
])("a node with %j warns, and then refuses writes, because of %s", async (options, flag) => {
  const warn = vi.fn();
  await using node = await createNode({
    ...options,
    listen: "127.0.0.1:0",
    statsListen: "127.0.0.1:0",
    log: { ...SILENT, warn },
  });
  const metrics = async () =>
    (await fetch(`http://127.0.0.1:${node.statsAddress!.port}/metrics`)).text();
  const errorOf = (...words: (string | number)[]) =>
    node.execute(words).then(
      () => "",
      (error: Error) => error.message,
    );
  let keys = 0;
  const capacityBytes = metricIn(await metrics(), "capacity_bytes");
  while (keys * VALUE.length < 0.85 * capacityBytes) await node.set(`${keys++}`, VALUE);
  const warning = `of the capacity that ${flag} \\(.*, and cannot evict keys.* raise ${flag}`;
  expect(await statusAt(`127.0.0.1:${node.address!.port}`)).toMatch(
    new RegExp(`^0 Healthy.* Warning: the node has used 8\\d% ${warning}`),
  );
  const warnings = () => warn.mock.calls.filter(([text]) => new RegExp(warning).test(text));
  await expect.poll(warnings).toHaveLength(1);

  while ((await errorOf("SET", keys, VALUE)) === "") keys++;
  expect((keys * VALUE.length) / capacityBytes).toSatisfy((share) => share > 0.95 && share < 1.25);
  const error =
    flag === "--maxmemory"
      ? OOM
      : `${OOM} The limit that was reached is --memory-ceiling, not maxmemory. Delete keys, raise --memory-ceiling, or divide the data among more members or shards.`;
  expect(await errorOf("SET", "key", VALUE)).toBe(error);
  expect(await errorOf("JSON.SET", "key", "$", `"${VALUE}"`)).toBe(error);
  // As in Redis, a script may write as long as the data is not above maxmemory.
  if (flag === "--maxmemory") await node.execute(["CONFIG", "SET", "maxmemory", "4mb"]);
  const script = "return redis.call('SET', KEYS[1], ARGV[1])";
  // A write that fails only when it allocates its memory makes the node undo the script.
  const undone = `${error.slice(0, -1)}; the script was undone, and nothing was changed`;
  const [text] = (await errorOf("EVAL", script, 1, "key", VALUE)).split(" script: ");
  expect(text).toBeOneOf([error, undone]);
  expect(await node.execute(["EXISTS", "key"])).toBe(0);
  await expect.poll(() => String(warn.mock.calls)).toContain("This node is out of memory");
  expect(warnings()).toHaveLength(1);
});
