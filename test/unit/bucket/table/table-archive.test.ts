// Tests the rules of TableArchive and TableLoader one at a time, on whole nodes in virtual time.
import { describe, expect, it } from "vitest";
import { StagingNode } from "../../../../src/backup/aof/staging-node.ts";
import { latin1 } from "../../../../src/base/latin1.ts";
import { frameBytes } from "../../../../src/bucket/format.ts";
import { archiveOfLoaded } from "../../../../src/bucket/table/table-loader.ts";
import { TYPE } from "../../../../src/rdb/value-types.ts";
import { loadCodec } from "../../../../src/runtime/node/codec.ts";
import { archiveOf, commandsFor } from "../../../../src/server/archived-values.ts";
import { SimDisk } from "../../../../src/sim/disk.ts";
import { Random } from "../../../../src/sim/random.ts";
import { type DeviceStep, devicesOf } from "../../../../src/store/changes/devices.ts";
import { OutOfMemory } from "../../../../src/store/embedded-store.ts";
import { datasetIdOf } from "../../../../src/strict/machine/archive-source.ts";
import { fillFilter, UNHELD } from "../../store/large-filter.ts";
import {
  type Client,
  collect,
  contents,
  differences,
  load,
  loaderOf,
  restored,
  standalone,
  strictCluster,
} from "./archived-node.ts";

const MIB = 1024 * 1024;
const LIBRARY = "#!lua name=one\nredis.register_function('one', function() return 1 end)";
const SLOW = "redis.call('set', 'inside', 1) for i = 1, 9000000 do end";
const DEVICE: DeviceStep = {
  id: "device",
  owner: "",
  database: 0,
  number: 0,
  confirmed: 0,
  isNew: true,
  refusal: new Uint8Array(0),
  limits: { perSubject: 3, total: 8 },
};

const textOf = (parts: readonly Uint8Array[]) => parts.map((part) => latin1(part)).join("");
const many = <Item>(count: number, make: (at: number) => Item) =>
  Array.from({ length: count }, (_, at) => make(at));

function archived(client: Client) {
  const archive = archiveOf(client.served.dispatcher);
  const heard = { count: 0 };
  archive.onChange(() => heard.count++);
  return { archive, heard };
}

async function expectRestored(client: Client, parts: readonly Uint8Array[]) {
  const copy = await restored(client.world, parts);
  expect(differences(await contents(copy), await contents(client))).toEqual([]);
  return copy;
}

describe("changes", () => {
  it.for([false, true])(
    "archives a filter that is being copied at the start (disk: %s)",
    async (hasDisk) => {
      const client = await standalone({}, hasDisk ? new SimDisk(new Random("copy")) : undefined);
      // The filter is too large to be copied in one slice.
      await client.run(...fillFilter("from", many(5000, String), UNHELD[1]));
      client.stream.send(["COPY", "from", "to"]);
      await client.until(() => client.served.node.store.staging.size === 1);
      const { archive } = archived(client);
      const pages = await client.finish(collect(archive.pages(true)));
      await client.until(() => client.stream.take() === ":1\r\n");
      await client.run("BF.ADD", "to", "later");
      const { frames } = archive.cut();
      if (hasDisk) expect(Math.max(...frames.map(({ length }) => length))).toBeLessThan(MIB);
      await expectRestored(client, [...pages, ...frames]);
    },
  );

  it("reports a change before its reply, notifies once per cut, and is quiet while idle", async () => {
    const client = await standalone();
    const { archive, heard } = archived(client);
    await client.run("GET", "key");
    await client.world.advance(5000);
    expect([archive.hasChanges, archive.pendingBytes, heard.count]).toEqual([false, 0, 0]);
    for (const words of [
      ["SET", "key", "1"],
      ["FUNCTION", "LOAD", LIBRARY],
      ["ACL", "SETUSER", "someone"],
      ["CONFIG", "SET", "notify-keyspace-events", "KEA"],
      ["FT.DICTADD", "words", "word"],
    ]) {
      heard.count = 0;
      client.stream.send(words);
      expect(archive.hasChanges, words[0]).toBe(true);
      await client.world.advance(10);
      await client.run("INCR", "count");
      await client.world.advance(10);
      expect(heard.count).toBe(1);
      expect(archive.cut().frames).not.toEqual([]);
      expect([archive.hasChanges, archive.pendingBytes]).toEqual([false, 0]);
    }
  });

  it("keeps values that differ from the loaded ones across restart(), and notifies once", async () => {
    const client = await standalone();
    await client.run("ACL", "SETUSER", "configured");
    const archive = archiveOf(client.served.dispatcher, {});
    await client.world.advance(10);
    let calls = 0;
    archive.onChange(() => {
      if (++calls < 5) archive.restart();
    });
    await client.world.advance(10);
    expect(calls).toBe(1);
    expect(textOf(archive.cut().frames)).toContain("configured");
  });

  it("reports expiry and eviction that no command causes", async () => {
    const client = await standalone();
    const { archive, heard } = archived(client);
    await client.all(many(3000, (at) => ["SET", `key:${at}`, "v".repeat(1000)]));
    await client.run("SET", "brief", 1, "PX", 500);
    await client.world.advance(10);
    const parts = [...archive.cut().frames];
    await client.world.advance(3000);
    expect([archive.hasChanges, heard.count]).toEqual([true, 2]);
    parts.push(...archive.cut().frames);
    client.served.node.store.setMaxMemory(MIB, "allkeys-random");
    await client.world.advance(3000);
    expect([archive.hasChanges, heard.count]).toEqual([true, 3]);
    const copy = await expectRestored(client, [...parts, ...archive.cut().frames]);
    expect(await copy.run("DBSIZE")).toBeLessThan(1100);
  });

  it("stores a key that is written many times once, and counts a long string once", async () => {
    const client = await standalone();
    const { archive } = archived(client);
    const value = "v".repeat(2000);
    await client.run("SET", "long", "l".repeat(200_000));
    for (let round = 0; round < 30; round++) {
      const writes = many(100, (at) => ["SET", `key:${at % 2}`, `${round} ${at} ${value}`]);
      await client.all([...writes, ["APPEND", "long", round], ["HINCRBY", "hash", "f", 1]]);
      await client.world.advance(1);
      expect(archive.pendingBytes).toBeGreaterThan(200_000);
      expect(archive.pendingBytes).toBeLessThan(2.5 * MIB);
    }
    const { frames } = archive.cut();
    expect(textOf(frames).length).toBeLessThan(205_000);
    await expectRestored(client, frames);
  });

  it("cuts before a suspended script, and notifies when the script has ended", async () => {
    const client = await standalone({ busyReplyMs: 1 });
    const { archive, heard } = archived(client);
    client.stream.send(["SET", "before", "x".repeat(100_000)], ["EVAL", SLOW, "0"]);
    expect(client.served.node.store.changes.isHeld).toBe(true);
    expect(archive.hasChanges).toBe(true);
    const first = textOf(archive.cut().frames);
    expect([first.includes("before"), first.includes("inside")]).toEqual([true, false]);
    expect(archive.hasChanges).toBe(false);
    const pages = archive.pages(true);
    await client.until(() => heard.count !== 0);
    expect(textOf(archive.cut().frames)).toContain("inside");
    expect(textOf(await collect(pages))).toContain("inside");
  });

  it("copies a long string once, however many scripts change it", async () => {
    const client = await standalone();
    const { archive } = archived(client);
    await client.run("SETRANGE", "bits", 3 * MIB, "end");
    await client.all(many(10, (at) => ["EVAL", `redis.call('setbit', 'bits', ${at}, 1)`, 0]));
    const { frames } = archive.cut();
    expect(frameBytes(frames)).toBeLessThan(4 * MIB);
    await expectRestored(client, frames);
  });

  it("cuts nothing while a suspended script has changed a pending long string", async () => {
    const client = await standalone({ busyReplyMs: 1 });
    const { archive } = archived(client);
    client.stream.send(
      ["MSET", "short", "1", "long", "x".repeat(100_000)],
      ["EVAL", `redis.call('append', 'long', 'y') ${SLOW}`, "0"],
    );
    expect(archive.cut().frames).toEqual([]);
    expect(archive.pendingBytes).toBeGreaterThan(0);
    await client.run("PING");
    await expectRestored(client, archive.cut().frames);
  });

  it("opens a gap instead of collecting without bounds while no writer listens", async () => {
    const client = await standalone();
    const { archive, heard } = archived(client);
    archive.close();
    archive.restart();
    for (let round = 0; round < 12; round++) {
      await client.all(many(100, (at) => ["SETRANGE", `key:${round}:${at}`, 60_000, "end"]));
      await client.world.advance(1);
    }
    expect([archive.hasGap, archive.pendingBytes, heard.count]).toEqual([true, 0, 0]);
  });

  it("continues while the disk is full", async () => {
    const disk = new SimDisk(new Random("disk"));
    const client = await standalone({ diskReserveBytes: 4096 }, disk);
    const { archive } = archived(client);
    await client.run("SET", "first", 1);
    disk.maxBytes = 0;
    client.stream.send(["SET", "long", "x".repeat(100_000)], ["FT.DICTADD", "words", "word"]);
    await client.world.advance(2500);
    expect(client.served.node.store.refusal).toContain("MISCONF");
    const copy = await restored(client.world, archive.cut().frames);
    expect(await copy.all([["STRLEN", "long"], ["DBSIZE"]])).toEqual([100_000, 2]);
    expect([archive.hasGap, archive.hasChanges]).toEqual([false, false]);
  });

  it("has no gap if only the disk lacks the memory for long strings", async () => {
    const settings = { ceilingBytes: 32 * MIB, diskReserveBytes: 4096 };
    const client = await standalone(settings, new SimDisk(new Random("disk")));
    const { archive } = archived(client);
    await client.all(many(9, (at) => ["SETRANGE", `long:${at}`, 2 * MIB, "end"]));
    await client.world.advance(100);
    expect(client.served.node.persisted!.counters.rewrites).toBe(1);
    expect(archive.hasGap).toBe(false);
    const copy = await restored(client.world, archive.cut().frames);
    expect(await copy.all([["GETRANGE", "long:8", -3, -1], ["DBSIZE"]])).toEqual(["end", 9]);
  });

  it("opens a gap at the memory limit, which a snapshot closes", async () => {
    const settings = { ceilingBytes: 16 * MIB };
    const client = await standalone(settings);
    const { archive, heard } = archived(client);
    for (let round = 0, isFull = false; !isFull; round++) {
      const sets = many(20, (at) => ["SETRANGE", `key:${round}:${at}`, 20_000, round]);
      isFull = (await client.all(sets)).some(({ error }) => error?.startsWith("OOM"));
      await client.world.advance(1);
    }
    expect(archive.hasGap).toBe(false);
    archive.cut();
    await client.run("FUNCTION", "LOAD", LIBRARY);
    await client.run("EVAL", "return 1", 0);
    await client.world.advance(1);
    heard.count = 0;
    await client.run("SWAPDB", 0, 1);
    await client.run("FUNCTION", "FLUSH");
    await client.world.advance(1);
    expect([archive.hasGap, heard.count, archive.cut().frames]).toEqual([true, 1, []]);
    archive.restart();
    const pages = archive.pages(true);
    const [, size] = await client.all([["SELECT", 1], ["DBSIZE"], ["DEL", "key:0:0"]]);
    const parts = await collect(pages);
    const before = await restored(client.world, parts, settings);
    expect((await before.all([["SELECT", 1], ["DBSIZE"]]))[1]).toBe(size);
    const after = await restored(client.world, [...parts, ...archive.cut().frames], settings);
    const replies = await after.all([["SELECT", 1], ["DBSIZE"], ["FUNCTION", "LIST"]]);
    expect(replies.slice(1)).toEqual([size - 1, []]);
  });
});

describe("snapshots", () => {
  const fields = (from: number) => many(4000, (at) => [`f${from + at}`, "v".repeat(1000)]).flat();

  it.for([0, 1, 9])(
    "reads a huge hash in slices if the kernel drops it %i times",
    async (drops) => {
      const client = await standalone();
      const { store } = client.served.node;
      await client.run("HSET", "huge", ...fields(0));
      const { archive } = archived(client);
      const pages = archive.pages()[Symbol.asyncIterator]();
      const parts: Uint8Array[] = [];
      for (let step = 0, dropped = 0; ; step++) {
        const next = await client.finish(pages.next());
        if (next.done) break;
        parts.push(next.value);
        expect(next.value.length).toBeLessThan(1.1 * MIB);
        const names = many(50, (at) => `f${at * 80 + step}`);
        await client.all([
          ["HDEL", "huge", ...names],
          ["HSET", "huge", `new${step}`, step],
        ]);
        // Freeing memory drops the versions that readers hold.
        if (next.value.length > MIB / 2 && dropped++ < drops) store.kernel.shrinkTo(0);
      }
      expect(store.types.collectionLosses()).toBe(Math.min(drops, 2));
      await expectRestored(client, [...parts, ...archive.cut().frames]);
    },
  );

  it("is aborted by restart() and close()", async () => {
    const client = await standalone();
    const { archive } = archived(client);
    for (const stop of [() => archive.restart(), () => archive.close()]) {
      const pages = collect(archive.pages());
      stop();
      await expect(client.finish(pages)).rejects.toMatchObject({ code: "ABORTED" });
    }
    await client.run("SET", "key", 1);
    expect([archive.hasChanges, client.served.node.store.kernel.changesWait()]).toEqual([false, 0]);
  });
});

describe("loading", () => {
  it("keeps a list whose expiry was removed, and continues above the stamps", async () => {
    const client = await standalone();
    const { archive } = archived(client);
    const { store, runtime } = client.served.node;
    for (const key of ["kept", "gone"]) {
      await client.all([
        ["RPUSH", key, ...many(3000, String)],
        ["PEXPIRE", key, 500],
      ]);
    }
    store.types.followStamp(store.newestStamp + 2n ** 40n);
    await client.all([
      ["SET", "deleted", 1],
      ["DEL", "deleted"],
    ]);
    const pages = await client.finish(collect(archive.pages()));
    expect(load(loaderOf(runtime), pages).store.newestStamp).toBe(store.newestStamp);
    await client.run("PERSIST", "kept");
    const { frames } = archive.cut();
    await client.world.advance(1000);
    const copy = await expectRestored(client, [...pages, ...frames]);
    expect(await copy.run("KEYS", "*")).toEqual(["kept"]);
  });

  it("refuses malformed frames and far too much data, and starts over after reset()", async () => {
    const client = await standalone();
    const { archive } = archived(client);
    await client.run("SET", "key", 1);
    const frame = archive.cut().frames[0]!;
    const loader = loaderOf(client.served.node.runtime, { ceilingBytes: 16 * MIB });
    const changed = (at: number, byte: number) => frame.map((old, i) => (i === at ? byte : old));
    const unknown = [changed(4, 0x3e), changed(4, 0x3b).fill(9, 8), changed(4, 0x3c).fill(255, 9)];
    for (const bad of [frame.subarray(0, -1), frame.subarray(0, 5), changed(24, 99), ...unknown]) {
      expect(() => loader.take(bad)).toThrow(expect.objectContaining({ code: "BUCKET_DAMAGED" }));
    }
    await client.all(many(52, (at) => ["SETRANGE", `long:${at}`, MIB, "end"]));
    expect(() => archive.cut().frames.map((part) => loader.take(part))).toThrow(OutOfMemory);
    expect(load(loader, [frame]).store.databases[0]!.size).toBe(1);
  });

  it("restores users, settings and devices, but no other setting", async () => {
    const client = await standalone({ password: "first secret" });
    const { archive } = archived(client);
    await client.all([
      ["SET", "key", 1],
      ["FUNCTION", "LOAD", LIBRARY],
      ["CONFIG", "SET", "requirepass", "second secret", "set-max-intset-entries", 7],
      ["CONFIG", "SET", "maxclients", 77, "notify-keyspace-events", "KEA"],
      ["ACL", "SETUSER", "default", "-flushall"],
      ["ACL", "SETUSER", "app", "on", ">third secret", "%R~a*", "&b", "+@read", "(~c +set)"],
    ]);
    devicesOf(client.served.node.store).begin(DEVICE);
    const { frames } = archive.cut();
    expect(textOf(frames)).not.toMatch(/secret|maxClients/);
    const home = await expectRestored(client, frames);
    expect(home.served.node.store.devices!.get("device")).toBeDefined();
    // A new home stores the record of its configuration once.
    const started = archiveOf(home.served.dispatcher, home.loaded.values).cut().frames;
    const again = await restored(client.world, [...frames, ...started]);
    expect(archiveOf(again.served.dispatcher, again.loaded.values).hasChanges).toBe(false);

    const { runtime } = client.served.node;
    const loaded = load(loaderOf(runtime), frames);
    const pages = await client.finish(collect(archiveOfLoaded(loaded, runtime).pages(true)));
    await expectRestored(client, pages);

    const other = await standalone();
    await other.all(commandsFor(loaded.values).map((words) => words.map((word) => latin1(word))));
    const reads = [
      ["ACL", "LIST"],
      ["CONFIG", "GET", "notify-keyspace-events"],
    ];
    expect(await other.all(reads)).toEqual(await client.all(reads));

    const progress = undefined as never;
    const staged = load(loaderOf(runtime), frames);
    const staging = new StagingNode(loadCodec(), TYPE.stream2, progress, staged);
    expect(staging.hasLiveKey(0, new TextEncoder().encode("key"), 0)).toBe(true);
    expect(staged.store.scripts).toMatchObject({ libraries: { size: 1 } });
    await staging.close();
  });
});

it("follows a strict member through a state copy, and has a gap when its table is replaced", async () => {
  const { clients } = await strictCluster();
  const [client] = clients as [Client];
  const machines = clients.map(({ served }) => served.dispatcher.strict!.machine);
  const machine = machines[0]!;
  expect(new Set(machines.map(datasetIdOf)).size).toBe(1);
  expect(datasetIdOf(machine)).toMatch(/^[0-9a-f]{32}$/);
  expect(datasetIdOf(machine)).not.toBe(Buffer.from(machine.secret!).toString("hex"));
  const { archive, heard } = archived(client);
  const moving = machine.moving()!;
  await client.all([
    ["SET", "during", "x".repeat(100_000)],
    ["FT.DICTADD", "words", "word"],
  ]);
  // Members of earlier releases load definitions only from the header.
  const sent = [...moving.parts(), ...moving.end()!].filter(({ kind }) => kind !== "head");
  expect(textOf(sent.map(({ bytes }) => bytes))).not.toContain("words");
  moving.close();
  await client.run("SET", "after", 1);
  machine.store!.devices!.begin(DEVICE);
  const { frames, raftIndex } = archive.cut();
  expect(raftIndex).toBe(machine.index);
  const copy = await expectRestored(client, frames);
  expect(copy.served.node.store.devices!.get("device")).toBeDefined();

  const reading = collect(archive.pages());
  heard.count = 0;
  machine.resume([...machine.parts()], machine.index);
  await expect(client.finish(reading)).rejects.toMatchObject({ code: "ABORTED" });
  await client.world.advance(10);
  expect([archive.hasGap, heard.count]).toEqual([true, 1]);
  archive.restart();
  const pages = await client.finish(collect(archive.pages()));
  await client.run("FUNCTION", "LOAD", LIBRARY);
  await clients[1]!.run("ACL", "SETUSER", "elsewhere", "on");
  await clients[2]!.run("CONFIG", "SET", "set-max-intset-entries", 7);
  await client.world.advance(200);
  await expectRestored(client, [...pages, ...archive.cut().frames]);
});
