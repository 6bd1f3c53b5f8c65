// Tests that every writer of real files syncs them before it publishes them or reports success.
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { progressIn } from "../../../../../src/backup/progress.ts";
import { ExportFile } from "../../../../../src/backup/rdb/export-file.ts";
import { SILENT } from "../../../../../src/base/logger.ts";
import { restore } from "../../../../../src/cli/bucket/restore.ts";
import { SnapshotWriter } from "../../../../../src/cli/snapshot/file.ts";
import { PendingSnapshot } from "../../../../../src/migration/replication/pending-snapshot.ts";
import { openBucket } from "../../../../../src/runtime/node/bucket/open-bucket.ts";
import { createNode } from "../../../../../src/runtime/node/create-node.ts";
import { openDataFolder } from "../../../../../src/runtime/node/disk/data-folder.ts";
import { ImportRecord } from "../../../../../src/runtime/node/disk/import-record.ts";
import { LMDB_FILE } from "../../../../../src/runtime/node/disk/placeholder.ts";
import { replaceFile } from "../../../../../src/runtime/node/files/replace-file.ts";
import type { CreateNodeOptions } from "../../../../../src/runtime/node/node-options.ts";
import { loadCodec } from "../../../../../src/runtime/node/wasm/whole-codec.ts";
import { AREA } from "../../../../../src/store/persistence.ts";
import { RECORDS_FILE } from "../../../../../src/store/records-file/record-entries.ts";
import { orInMemory } from "../../../../system/helpers/in-memory.ts";
import { directorySyncs, RECORDS_SYNC, traceSyncs, traceSyncsAndRecords } from "./sync-trace.ts";

const BYTES = Buffer.from("new");

/** Returns the events of a file that is replaced durably. */
const replacement = (draft: string, name: string) => [
  `sync ${draft}`,
  `publish ${name}`,
  ...directorySyncs("."),
];

async function startNode(options: CreateNodeOptions) {
  const node = await createNode(orInMemory({ listen: false, log: SILENT, ...options }));
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

describe("a node", () => {
  it.each([
    ["standalone", {}, "changes-"],
    ["strict", { strict: "all" }, "strict-log-"],
    ["ring", { cluster: { rack: "r", tokens: "0", listen: "127.0.0.1:0" } }, "changes-"],
  ])(
    "with --fsync always syncs a write to a %s database before it replies",
    async (_, mode, log) => {
      const { folder, syncedBytes, take } = await traceSyncs();
      const node = await startNode({ data: folder, fsync: "always", ...mode });
      expect(take()).toContain(`sync ${RECORDS_FILE}`);
      for (const value of ["first value", "second value"]) {
        await node.execute(["SET", "key", value]);
        const synced = [...syncedBytes]
          .filter(([name]) => name.startsWith(log))
          .map(([name, bytes]) => readFileSync(join(folder, name)).subarray(0, bytes));
        expect(Buffer.concat(synced).includes(value)).toBe(true);
      }
    },
  );

  it("syncs the RDB file and its record before SAVE replies", async () => {
    const { folder, syncedBytes, take } = await traceSyncs();
    const node = await startNode({ dir: folder });
    take();
    await node.execute(["SAVE"]);
    const record = replacement(".dump.rdb.ringlet.part", ".dump.rdb.ringlet");
    expect(take().filter((event) => !event.includes(" ringlet"))).toEqual([
      "sync dump.rdb.part",
      ...record,
      "publish dump.rdb",
      ...directorySyncs("."),
      ...record,
    ]);
    expect(syncedBytes.get("dump.rdb.part")).toBe(statSync(join(folder, "dump.rdb")).size);
  });
});

it.each([
  [["ACL", "SETUSER", "reader"]],
  [["FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('f', function() end)"]],
])("a standalone node replies to %j only after its records are synced", async (command) => {
  const { folder: root, take } = await traceSyncs();
  const current = await startNode({ data: join(root, "new") });
  take();
  await current.execute(command);
  expect(take()).toContain(`sync new/${RECORDS_FILE}`);
});

it("replaceFile() syncs the new file, and keeps the old file if the sync fails", async () => {
  const trace = await traceSyncs();
  const path = join(trace.folder, "users");
  writeFileSync(path, "old");
  trace.isFailing = true;
  expect(() => replaceFile(path, BYTES)).toThrow("EIO");
  expect(readFileSync(path, "utf8")).toBe("old");
  trace.isFailing = false;
  replaceFile(path, BYTES);
  const draft = `users.${process.pid}.tmp`;
  expect(trace.take()).toEqual(replacement(draft, "users"));
  expect(trace.syncedBytes.get(draft)).toBe(BYTES.length);
});

const UNENCRYPTED = { cipher: undefined, headerBytes: 8, bufferBytes: 1024 };

it.each([
  ["RDB file", (path: string) => new ExportFile(path).finish(BYTES)],
  ["snapshot", (path: string) => new SnapshotWriter(path, loadCodec(), UNENCRYPTED).finish()],
])("an exported %s is synced, and then its name", async (_, write) => {
  const { folder, syncedBytes, take } = await traceSyncs();
  const path = join(folder, "backup");
  write(path);
  expect(take()).toEqual(replacement("backup.part", "backup"));
  expect(syncedBytes.get("backup.part")).toBe(statSync(path).size);
});

it("a replica syncs its primary's snapshot, and the removal of that file", async () => {
  const { folder, take } = await traceSyncs();
  const node = { settings: { get: () => folder }, log: SILENT };
  const pending = new PendingSnapshot({ node } as never);
  const store = async () => {
    await pending.store({ size: BYTES.length, read: () => BYTES } as never);
    expect(take()).toEqual(replacement("redis-import.snapshot.tmp", "redis-import.snapshot"));
  };
  await store();
  await pending.remove();
  expect(take()).toEqual(directorySyncs("."));
  await store();
  await pending.setAside();
  expect(take()).toEqual([`publish ${readdirSync(folder)[0]}`, ...directorySyncs(".")]);
});

it("every state of an import is synced", async () => {
  const { folder, take } = await traceSyncs();
  const record = new ImportRecord(folder);
  await record.start({ path: "dump.rdb", modifiedAt: 1, names: [] });
  expect(take()).toEqual(["sync redis-import.started", ...directorySyncs(".")]);
  await record.finish();
  expect(take()).toEqual(["publish redis-import.done", ...directorySyncs(".")]);
  await record.reopen();
  expect(take()).toEqual(["publish redis-import.started", ...directorySyncs(".")]);
  await record.cancel();
  expect(take()).toEqual(directorySyncs("."));
  await record.forgo();
  expect(take()).toEqual(directorySyncs("."));
});

it("a bucket in a directory syncs each object, the directories above it, and each deletion", async () => {
  const trace = await traceSyncs();
  const url = `file://${join(trace.folder, "bucket")}`;
  const { store } = await openBucket({ url, environment: {} });
  const draftSync = expect.stringMatching(/^sync bucket\/\.tmp\/./);
  await store.list("");
  expect(trace.take()).toEqual([draftSync, "publish bucket/.id", ...directorySyncs("bucket", ".")]);
  await store.put("log/1", BYTES);
  trace.take();
  for (const write of ["create", "put"] as const) {
    await store[write]("log/2", BYTES);
    const events = trace.take();
    expect(events.slice(0, 2)).toEqual([draftSync, "publish bucket/log/2"]);
    expect(events.slice(2).sort()).toEqual(directorySyncs("bucket", "bucket/log"));
  }
  await store.delete("log/2");
  expect(trace.take()).toEqual(directorySyncs("bucket/log"));
  trace.isFailing = true;
  await expect(store.create("log/3", BYTES)).rejects.toMatchObject({ code: "BUCKET_UNAVAILABLE" });
  expect(await store.get("log/3")).toBeUndefined();
});

describe("a data directory", () => {
  const OPTIONS = { log: SILENT, hasOthers: true, acceptsLoss: false };
  const RECORD = { kind: "put", key: Uint8Array.of(AREA.functions), value: BYTES } as const;

  it("syncs its records when it closes", async () => {
    const { folder, take } = await traceSyncsAndRecords();
    const data = await openDataFolder(folder, OPTIONS);
    await data.persistence.write([RECORD], false);
    take();
    await data.close();
    expect(take()).toEqual([RECORDS_SYNC]);
  });

  it("syncs a new records file and then the placeholder, and an existing records file", async () => {
    const { folder, take } = await traceSyncs();
    const open = async () => (await openDataFolder(folder, OPTIONS)).close();
    await open();
    expect(take()).toEqual([
      ...[RECORDS_FILE, LMDB_FILE].flatMap((name) => replacement(`${name}.new`, name)),
      // The ID of the directory.
      `sync ${RECORDS_FILE}`,
    ]);
    await open();
    expect(take()).toEqual([`sync ${RECORDS_FILE}`, ...directorySyncs(".")]);
  });

  it("syncs its ID in the records before a manifest can repeat it", async () => {
    const { folder, take } = await traceSyncsAndRecords();
    const data = await openDataFolder(folder, OPTIONS);
    onTestFinished(() => data.close());
    expect(data.disk.directoryId).toBeDefined();
    expect(take().at(-1)).toBe(RECORDS_SYNC);
  });

  it("syncs the files that it sets aside before it clears its records", async () => {
    const { folder, take } = await traceSyncsAndRecords();
    const data = await openDataFolder(folder, OPTIONS);
    onTestFinished(() => data.close());
    writeFileSync(join(folder, "table-00000001"), BYTES);
    take();
    await data.setAside();
    const commit = expect.stringMatching(/^commit/);
    expect(take()).toEqual([
      RECORDS_SYNC,
      "publish .old-1/table-00000001",
      `sync .old-1/${LMDB_FILE}`,
      `sync .old-1/${RECORDS_FILE}`,
      ...directorySyncs(".old-1", "."),
      commit,
      `sync ${RECORDS_FILE}`,
      commit,
      `sync ${RECORDS_FILE}`,
      RECORDS_SYNC,
    ]);
  });

  it("syncs the record of its backup before the first upload", async () => {
    const { folder, take } = await traceSyncsAndRecords();
    const bucket = `file://${join(folder, "bucket")}`;
    await (await startNode({ data: join(folder, "data"), bucket })).close();
    const events = take().filter((event) =>
      /^commit|the records$|^publish bucket\/log/.test(event),
    );
    const commit = events.indexOf(`commit ${AREA.bucket}`);
    expect(events.slice(commit, commit + 2)).toEqual([`commit ${AREA.bucket}`, RECORDS_SYNC]);
    expect(events.findIndex((event) => event.startsWith("publish"))).toBeGreaterThan(commit);
  });
});

it("a restore from a bucket syncs the RDB file, and then its final name", async () => {
  const { folder, take } = await traceSyncs();
  const source = `file://${join(folder, "bucket")}`;
  const node = await startNode({ bucket: source });
  await node.execute(["SET", "key", "value"]);
  await node.close();
  take();
  const to = join(folder, "dump.rdb");
  await restore(
    {
      action: "restore",
      source,
      to,
      at: undefined,
      replaces: false,
      allowsPartial: false,
      server: "redis",
    },
    {
      environment: {},
      progress: progressIn(SILENT, "restore"),
      signal: new AbortController().signal,
    },
  );
  const draft = `dump.rdb.${process.pid}`;
  expect(take()).toEqual([
    ...replacement(`${draft}.part`, draft),
    "publish dump.rdb",
    ...directorySyncs("."),
  ]);
});
