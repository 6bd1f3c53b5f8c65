// Tests the commands that import a long stream or string, and the advice for data that does not fit.
import { expect, it } from "vitest";
import { restoreNote } from "../../../src/backup/rdb/fit-memory.ts";
import { dividedCommandsOf } from "../../../src/backup/rdb/long-values.ts";
import { MemoryFile } from "../../../src/backup/rdb/memory-file.ts";
import { NodeConnection } from "../../../src/backup/rdb/node-connection.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import { digestNow } from "../../../src/digest/stored-digest.ts";
import { lackOfMemory } from "../../../src/native-snapshot/free-memory.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { pageCapacity } from "../../../src/store/capacity.ts";
import { DEFAULT_CEILING_BYTES } from "../../../src/store/embedded-store.ts";
import { bytesOf, Harness } from "../store/harness.ts";

function newStore(): Harness {
  const db = new Harness();
  db.store.valueFormat = redisValues;
  return db;
}

/** Copies "key" with the commands of a strict import, and returns the size of their longest word. */
function copy(db: Harness, kind: "string" | "stream"): number {
  const file = new MemoryFile("dump.rdb");
  file.append(bytesOf(db.run("dump", "key") as string));
  const input = file.input();
  const part = { is: "key", kind, database: 0, key: bytesOf("copy"), expiry: 0n } as const;
  let longest = 0;
  for (const command of dividedCommandsOf(file, input, { ...part, type: input.u8() }, 1, true)) {
    expect(db.raw(...command)[0], latin1(command[0]!)).not.toBe("-");
    longest = Math.max(longest, ...command.map(({ length }) => length));
  }
  const [source, result] = ["key", "copy"].map((key) => digestNow(db.store, 0, bytesOf(key)));
  expect(result!.digest).toBe(source!.digest);
  return longest;
}

it("a long string reaches a strict database in pieces", () => {
  const db = newStore();
  db.run("setrange", "key", 5_000_000, "end");
  expect(copy(db, "string")).toBe(2 * 2 ** 20);
});

it("many pending entries are claimed, except those of trimmed and deleted entries", () => {
  const db = newStore();
  db.chunk(Array.from({ length: 2100 }, (_, at) => ["xadd", "key", `${at + 1}-1`, "n", at]));
  for (let group = 0; group < 50; group++) {
    db.run("xgroup", "create", "key", group, 0);
    db.raw("xreadgroup", "group", group, "reader", "streams", "key", ">");
  }
  db.run("xclaim", "key", 7, "other", 0, "900-1", "TIME", 5, "RETRYCOUNT", 9);
  db.chunk([
    ["xtrim", "key", "minid", 5],
    ["xdel", "key", "1000-1"],
  ]);
  expect(copy(db, "stream")).toBeLessThan(50_000);
  const pendingOf = (key: string) => db.run("xpending", key, 7, "-", "+", 3000);
  expect(pendingOf("copy")).toEqual(pendingOf("key"));
});

it("a full node at the highest ceiling is not advised to raise it", async () => {
  const ceilingBytes = DEFAULT_CEILING_BYTES;
  const capacity = pageCapacity(ceilingBytes, { hasReserve: true, isRing: false });
  const info = {
    mem_allocator: "ringlet",
    maxmemory_policy: "noeviction",
    kernel_memory_ceiling_bytes: ceilingBytes,
    kernel_memory_capacity_bytes: capacity,
    used_memory: capacity,
    allocator_active: capacity,
  };
  const node: NodeConnection = Object.create(NodeConnection.prototype);
  node.info = async () => new Map(Object.entries(info).map(([name, value]) => [name, `${value}`]));
  node.setting = async () => "all";
  const pages = { capacityBytes: capacity, heldBytes: 0 };
  const empty = { usedBytes: 0, maxMemoryBytes: 0, ceilingBytes, evicts: false, pages };
  const refusal = lackOfMemory(capacity + 1, empty, { spread: 1, isRing: false });
  for (const advice of [await restoreNote([node]), refusal]) {
    expect(advice).toContain("--members 2 --strict all");
    expect(advice).not.toContain("--memory-ceiling");
  }
});
