// Tests that RDB exports and saves are compared with the node's own counts and expiry times.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Redis } from "ioredis";
import { afterEach, describe, expect, it, vi } from "vitest";
import { ValueReader } from "../../../src/backup/rdb/value-reader.ts";
import { ValueBatch } from "../../../src/rdb/value-batch.ts";
import type { Writers } from "../../../src/server/commands/ringlet/activity.ts";
import { Database } from "../../../src/store/database.ts";
import { LATER } from "../../unit/digest/values.ts";
import { useMode } from "../helpers/modes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { relayTo } from "../migration/relay.ts";
import { type Endpoint, exportFrom, runLines, startStandalone } from "../migration/servers.ts";

const newPath = () => join(temporaryFolder(), "dump.rdb");
const KEYS = ["SET victim 1", `SET lease 1 PXAT ${LATER}`, `SET other 1 PXAT ${LATER}`];
const UNVERIFIED = "; the number of keys is not verified: ";

/** Makes SCAN and saves miss a key. */
function loseInListing(key: string): void {
  const { walk } = Database.prototype;
  vi.spyOn(Database.prototype, "walk").mockImplementation(function (this: Database, cursor) {
    const { entries, next } = walk.call(this, cursor);
    return { entries: entries.filter((entry) => this.keyText(entry) !== key), next };
  });
}

/** Makes the sender read another expiry for the key "lease", from which it also computes the seal. */
function sendExpiry(expiry: number): void {
  const { add } = ValueBatch.prototype;
  vi.spyOn(ValueBatch.prototype, "add").mockImplementation(function (
    this: ValueBatch,
    database,
    entry,
  ) {
    if (database.keyText(entry) === "lease")
      vi.spyOn(database, "expiry").mockReturnValueOnce(expiry);
    return add.call(this, database, entry);
  });
}

/** Runs `change` after the export has listed the keys. */
function whileExporting(change: () => Promise<unknown>): void {
  const { read } = ValueReader.prototype;
  vi.spyOn(ValueReader.prototype, "read").mockImplementationOnce(async function* (
    this: ValueReader,
    keys,
  ) {
    yield* read.call(this, keys);
    await change();
  });
}

const FAULTS = {
  "loses a key": [() => loseInListing("victim"), /has (2 keys in database 0|0 keys without)/],
  "loses a key with an expiry": [
    () => loseInListing("lease"),
    "has 2 keys in database 0, but the node has 3",
  ],
  "drops an expiry": [
    () => sendExpiry(0),
    "has 1 key with an expiry in database 0, but the node has 2",
  ],
  "changes an expiry": [
    () => sendExpiry(Number(LATER) + 1),
    '"lease" of database 0 has another expiry',
  ],
} as const;

afterEach(() => vi.restoreAllMocks());

describe.each(["standalone", "strict", "ring"] as const)("an export in %s", (mode) => {
  const open = useMode(mode);
  async function filled(): Promise<Endpoint> {
    const clients: Redis[] = [open(0), open(1), open(2)];
    const client = clients[1]!;
    const node = { port: client.options.port!, client };
    await until(() => client.call("MDIGEST", "k").then(Boolean, () => false));
    await runLines(node, "FLUSHALL", ...KEYS);
    // The count is exact once every member has applied the writes.
    await until(async () => {
      const reports = await Promise.all(clients.map((one) => one.info("keyspace")));
      return reports.every((report) => report.includes("db0:keys=3,expires=2"));
    });
    await until(async () => (await exportFrom(node, newPath())).endsWith("; verified 3 keys"));
    return node;
  }

  it("fails if the sender loses a key or changes an expiry", async () => {
    const [node, path] = [await filled(), newPath()];
    for (const [name, [inject, message]] of Object.entries(FAULTS)) {
      inject();
      // In a ring, KEYS has the same listing, so nothing shows that the key has not expired.
      if (mode === "ring" && name === "loses a key with an expiry")
        expect(await exportFrom(node, newPath())).toContain(`${UNVERIFIED}the node counted 3 keys`);
      else await expect(exportFrom(node, path), name).rejects.toThrow(message);
      vi.restoreAllMocks();
    }
    expect(existsSync(path)).toBe(false);
  });

  if (mode === "ring")
    it("only warns if the replicas have different counts", async () => {
      const replies = (text: string) => text.replace('"keys":3', '"keys":4');
      const relay = await relayTo(await filled(), { replies });
      loseInListing("victim");
      expect(await exportFrom(relay, newPath())).toContain(
        "the replicas may differ from each other",
      );
    });

  if (mode === "strict")
    it("notices a write at once, and not again when a lagging member applies it", async () => {
      const clients = [open(0), open(1), open(2)];
      const changesAt = async (client: Redis) => {
        const report = JSON.parse((await client.call("RINGLET", "ACTIVITY")) as string);
        return Object.values<Writers>(report).map(({ changes }) => changes);
      };
      for (const asked of clients) {
        for (const writer of clients) {
          const before = await changesAt(asked);
          for (let round = 0; round < 20; round++) await writer.incr("counter");
          const after = await changesAt(asked);
          expect(after).not.toEqual(before);
          // A member applies all earlier writes before it reads.
          await Promise.all(clients.map((client) => client.dbsize()));
          expect(await changesAt(asked)).toEqual(after);
        }
      }
    });

  it("exports a point in time if a client of another member writes, or says that it cannot", async () => {
    const node = await filled();
    whileExporting(() => open(2).pexpireat("lease", Number(LATER) + 1));
    const counted = "the node counted 3 keys before the export and 3 after it";
    expect(await exportFrom(node, newPath())).toMatch(
      mode === "ring"
        ? new RegExp(`; verified 3 keys${UNVERIFIED}${counted}.*; the file is not a point in time`)
        : /; verified 3 keys$/,
    );
  });
});

it.each(Object.entries(FAULTS))("a save fails if the node %s", async (_, [inject, message]) => {
  const dir = temporaryFolder();
  const node = await startStandalone({ dir });
  await runLines(node, ...KEYS);
  inject();
  await expect(node.client.save()).rejects.toThrow(message);
  expect(existsSync(join(dir, "dump.rdb"))).toBe(false);
});

it("a save does not count its samples as hits", async () => {
  const node = await startStandalone({ dir: temporaryFolder() });
  await runLines(node, ...KEYS, "SAVE");
  expect(await node.client.info("stats")).toContain("keyspace_hits:0\r");
});

it("an export fails if it has lost the only key of a database above 15", async () => {
  const node = await startStandalone({ databases: 32 });
  await runLines(node, "SELECT 20", "SET victim 1");
  const relay = await relayTo(node, {
    replies: (text) => text.replace("\nvictim\r", "\nabsent\r"),
  });
  await expect(exportFrom(relay, newPath())).rejects.toThrow(
    "0 keys in database 20, but the node has 1",
  );
});

it("expired keys that the node still counts are no failure", async () => {
  const node = await startStandalone();
  await node.client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await runLines(node, ...KEYS, "SET gone 1 PX 1");
  await setTimeout(5);
  expect(await exportFrom(node, newPath())).toContain(
    `; verified 3 keys${UNVERIFIED}the node counted 4 keys, which may include expired keys`,
  );
});

it("a user that may not run RINGLET ACTIVITY gets the same check of a standalone node", async () => {
  const node = await startStandalone();
  await runLines(node, ...KEYS, "ACL SETUSER default -ringlet|activity");
  whileExporting(() => node.client.pexpireat("lease", Number(LATER) + 1));
  // An export that missed the write would report the different expiry as a fault.
  expect(await exportFrom(node, newPath())).toMatch(/; verified 3 keys$/);
  loseInListing("victim");
  await expect(exportFrom(node, newPath())).rejects.toThrow("has 2 keys in database 0");
});
