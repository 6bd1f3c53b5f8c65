/**
 * Tests what a strict member recovers from its disk after crashes, power failures and corruption.
 */
import { expect, it, vi } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { SILENT } from "../../../../src/base/logger.ts";
import { GroupStore } from "../../../../src/group/storage/group-store.ts";
import type { Entry } from "../../../../src/raft/entry.ts";
import { SimDisk } from "../../../../src/sim/disk.ts";
import { Random } from "../../../../src/sim/random.ts";
import type { FsyncMode } from "../../../../src/store/disk/persisted-table.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";
import type { FoundLog } from "../../../../src/strict/disk/found-log.ts";
import { standing } from "../../../../src/strict/disk/going-state.ts";
import { StrictStore } from "../../../../src/strict/disk/strict-store.ts";
import { TestRuntime } from "../../server/node-under-test.ts";

const FULL_NAME = "strict databases\n0";
const FOUNDERS = { voters: ["a", "b", "c"], outgoing: [], learners: [] };
const PARTS = [Uint8Array.of(1, 2, 3), Uint8Array.of(4)];
const text = (word: string): Uint8Array => new TextEncoder().encode(word);

/** The machine of one member: its disk outlives the processes. */
class Machine {
  readonly disk = new SimDisk(new Random("strict store"));
  readonly persistence = new MemoryPersistence();
  readonly #runtime = new TestRuntime();

  open(
    options: {
      fsync?: FsyncMode;
      isSoleFounder?: boolean;
      acceptsLoss?: boolean;
      maxLoadedBytes?: number;
    } = {},
  ): StrictStore {
    const { fsync = "always", isSoleFounder = false, acceptsLoss = false } = options;
    const runtime = this.#runtime;
    return new StrictStore({
      disk: this.disk.lend(runtime),
      persistence: this.persistence,
      fullName: FULL_NAME,
      runtime,
      log: SILENT,
      fsync: () => fsync,
      isSoleFounder,
      acceptsLoss,
      maxLoadedBytes: options.maxLoadedBytes,
    });
  }

  /** `meanwhile`: called every ms. */
  async done<T>(work: Promise<T>, meanwhile: () => void = () => {}): Promise<T> {
    let isDone = false;
    const over = (): void => {
      isDone = true;
    };
    work.then(over, over);
    for (let ms = 0; !isDone; ms++) {
      if (ms === 60_000) throw new Error("the work never ends");
      meanwhile();
      await this.#runtime.advance(1);
    }
    return work;
  }

  /** An empty file, whose name outlives a loss of power. */
  make(name: string): Promise<void> {
    const disk = this.disk.lend(this.#runtime);
    disk.create(name).close();
    return this.done(disk.syncNames());
  }

  /** Names of its files that begin so. */
  files(start: string): string[] {
    return Object.keys(this.disk.files()).filter((name) => name.startsWith(start));
  }
}

const entriesFrom = (first: number, ...words: string[]): Entry[] =>
  words.map((word, at) => ({ kind: "command", index: first + at, term: 1, command: text(word) }));

/** Writes entries with a vote; whether others may hear of it only when it is synced. */
const write = (store: StrictStore, entries: readonly Entry[], vote = "a"): boolean => {
  const state = { term: 1, vote, committed: 0 };
  return store.append({ state, entries, snapshot: undefined, isOptional: false });
};

const commandsOf = (entries: readonly Entry[]): string[] =>
  entries.map((entry) =>
    entry.kind === "command" ? new TextDecoder().decode(entry.command) : "-",
  );

const partsOf = ({ stored }: FoundLog) => Array.from(stored.parts, (part) => part.slice());

async function begun(machine: Machine, options = {}): Promise<StrictStore> {
  const store = machine.open(options);
  expect(await machine.done(store.load())).toBeUndefined();
  await machine.done(store.begin("a", FOUNDERS));
  return store;
}

it.each(["always", "everysec"] as const)(
  "finishes a snapshot although entries keep arriving (--fsync %s)",
  async (fsync) => {
    const machine = new Machine();
    const store = await begun(machine, { fsync });
    const words: string[] = [];
    const writeNext = (): void => {
      const word = `w${words.length}`;
      const mayLeaveAtOnce = !write(store, entriesFrom(words.length + 1, word));
      words.push(word);
      // Once the write is reported, it must survive even if the process exits now.
      if (mayLeaveAtOnce) expect(machine.disk.files()).toSatisfy(has(word));
      if (words.length > 500) throw new Error("the state is never written");
    };
    for (let count = 0; count < 3; count++) writeNext();
    const snapshot = { at: { index: 2, term: 1 }, configuration: FOUNDERS };
    const [head, page] = PARTS;
    const state = {
      parts: [{ kind: "page", bytes: page! } as const],
      end: () => ({ parts: [{ kind: "head", bytes: head! } as const], snapshot }),
    };
    expect(await machine.done(store.compact(state), writeNext)).toBe(snapshot);
    await machine.done(store.sync(), writeNext);
    const kept = (await machine.done(machine.open({ fsync }).load()))!;
    expect(commandsOf(kept.entries)).toEqual(words.slice(2));
  },
);

/** Whether a word is anywhere in the files of a disk. */
const has =
  (word: string) =>
  (files: Readonly<Record<string, Uint8Array>>): boolean =>
    Object.values(files).some((bytes) => Buffer.from(bytes).includes(word));

it("restores the log, vote and snapshot after a crash, and drops the entries that the snapshot covers", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  expect(write(store, entriesFrom(1, "x", "lost"))).toBe(true);
  // Another leader's log has won.
  write(store, entriesFrom(2, "y", "z"), "b");
  const snapshot = { at: { index: 2, term: 1 }, configuration: FOUNDERS };
  const [head, page] = PARTS;
  const change = Uint8Array.of(5);
  const state = {
    parts: [{ kind: "change", bytes: change } as const, { kind: "page", bytes: page! } as const],
    end: () => ({ parts: [{ kind: "head", bytes: head! } as const], snapshot }),
  };
  // An abandoned compaction leaves no files.
  expect(await machine.done(store.compact({ ...state, end: () => undefined }))).toBeUndefined();
  expect(machine.files("strict-state")).toEqual([]);
  expect(await machine.done(store.compact(state))).toBe(snapshot);
  write(store, entriesFrom(4, "behind"), "b");
  const kept = (await machine.done(machine.open().load()))!;
  expect(kept).toMatchObject({
    id: "a",
    founders: FOUNDERS,
    snapshot,
    state: { term: 1, vote: "b" },
  });
  expect(partsOf(kept)).toEqual([...PARTS, change]);
  expect(commandsOf(kept.entries)).toEqual(["z", "behind"]);
  // A state of another member takes the place of all.
  const third = machine.open();
  await machine.done(third.load());
  const later = { at: { index: 9, term: 2 }, configuration: FOUNDERS };
  const hardState = { term: 2, vote: undefined, committed: 9 };
  const persist = { state: hardState, entries: [], snapshot: later, isOptional: false };
  await machine.done(third.replace(persist, { snapshot: later, parts: PARTS }));
  const last = (await machine.done(machine.open().load()))!;
  expect([last.snapshot.at.index, last.entries.length, last.state.term]).toEqual([9, 0, 2]);
  expect(machine.files("strict-state")).toHaveLength(1);
});

it("deletes a log file whose last entries were applied while the snapshot was written", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "x", "y"));
  const snapshot = { at: { index: 3, term: 1 }, configuration: FOUNDERS };
  const end = () => {
    write(store, entriesFrom(3, "z", "after"));
    return { parts: [], snapshot };
  };
  await machine.done(store.compact({ parts: [], end }));
  expect(machine.files("strict-log")).toEqual(["strict-log-00000002"]);
  expect(commandsOf((await machine.done(machine.open().load()))!.entries)).toEqual(["after"]);
});

it("does not restore entries that were replaced by entries within the snapshot", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "x", "lost", "also lost"));
  write(store, [{ kind: "empty", index: 2, term: 2 }]);
  const snapshot = { at: { index: 2, term: 2 }, configuration: FOUNDERS };
  await machine.done(store.compact({ parts: [], end: () => ({ parts: [], snapshot }) }));
  expect(await machine.done(machine.open().load())).toMatchObject({ snapshot, entries: [] });
});

it("removes a snapshot that was half written when the node stopped", async () => {
  const machine = new Machine();
  await begun(machine, { fsync: "everysec" });
  await machine.make("strict-state-00000002.new");
  // The log may lack something then, so that files are counted from the beginning again.
  machine.disk.losePower();
  const store = await begun(machine, { fsync: "everysec" });
  expect(machine.files("strict-state")).toEqual([]);
  const snapshot = { at: { index: 1, term: 1 }, configuration: FOUNDERS };
  const state = { parts: [], end: () => ({ parts: [], snapshot }) };
  expect(await machine.done(store.compact(state))).toBe(snapshot);
});

it("skips a half-written entry, and refuses a damaged one", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "x".repeat(50)));
  write(store, entriesFrom(2, "half"));
  const [name] = machine.files("strict-log");
  const { length } = machine.disk.files()[name!]!;
  machine.disk.shorten(name!, length - 3);
  const kept = await machine.done(machine.open().load());
  expect(commandsOf(kept!.entries)).toEqual(["x".repeat(50)]);
  machine.disk.damage(name!, Buffer.from(machine.disk.files()[name!]!).indexOf("xxx"));
  await expect(machine.done(machine.open().load())).rejects.toMatchObject({ code: "DATA_CORRUPT" });
  const left = await machine.done(machine.open({ acceptsLoss: true }).salvage());
  expect(left).toMatchObject({ id: "a", entries: [] });
});

it("refuses damage in an earlier log file, also after a power failure", async () => {
  const machine = new Machine();
  write(await begun(machine), entriesFrom(1, "x"));
  await machine.done(machine.open().load());
  machine.disk.losePower();
  const [name] = machine.files("strict-log");
  machine.disk.damage(name!, machine.disk.files()[name!]!.length - 1);
  await expect(machine.done(machine.open().load())).rejects.toMatchObject({ code: "DATA_CORRUPT" });
});

it("can start a new log after it has discarded several log files", async () => {
  const machine = new Machine();
  write(await begun(machine), entriesFrom(1, "old"));
  const store = machine.open();
  await machine.done(store.load());
  await machine.done(store.discard());
  await machine.done(store.begin("a", FOUNDERS));
  write(store, entriesFrom(1, "new"));
  expect(commandsOf((await machine.done(machine.open().load()))!.entries)).toEqual(["new"]);
});

it("loads the whole log of a shard's copy, and otherwise only its end", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  for (const [at, word] of ["x", "y", "z"].entries()) {
    const state = { term: 1, vote: "a", committed: at };
    const entries = entriesFrom(at + 1, word);
    store.append({ state, entries, snapshot: undefined, isOptional: false }, at);
  }
  // A member that is still replaying has applied less than it did before its restart.
  const state = { term: 1, vote: "a", committed: 3 };
  store.append({ state, entries: [], snapshot: undefined, isOptional: false }, 0);
  const loaded = async () =>
    commandsOf((await machine.done(machine.open({ maxLoadedBytes: 1 }).load()))!.entries);
  expect(await loaded()).toEqual(["z"]);
  await machine.done(store.markCopy(1));
  expect(await loaded()).toEqual(["x", "y", "z"]);
});

it("syncs each file and each name before anything depends on it", async () => {
  const machine = new Machine();
  const store = machine.open({ fsync: "everysec" });
  const events: string[] = [];
  machine.disk.onChange = (event) => events.push(event.replace(/strict-(\w+)-0*/, "$1 "));
  /** Returns the syncs, renames and removals that have happened when `work` resolves. */
  const stepsOf = async (work: Promise<unknown>) =>
    (await machine.done(work.then(() => events.splice(0)))).filter(
      (event) => !/^(append|create)/.test(event),
    );
  const NAMES = "sync the names";

  expect(await stepsOf(store.begin("a", FOUNDERS))).toEqual(["sync log 1", NAMES]);
  write(store, entriesFrom(1, "x"));
  expect(await stepsOf(store.tick())).toEqual(["sync log 1"]);

  write(store, entriesFrom(2, "y"));
  const snapshot = { at: { index: 9, term: 1 }, configuration: FOUNDERS };
  const state = { term: 1, vote: "a", committed: 9 };
  const persist = { state, entries: entriesFrom(10, "z"), snapshot, isOptional: false };
  const steps = await stepsOf(store.replace(persist, { snapshot, parts: PARTS }));
  expect(steps.slice(0, 3)).toEqual(["sync log 2", NAMES, "sync log 1"]);
  expect(steps.slice(3, 5).sort()).toEqual(["sync log 2", "sync state 2.new"]);
  expect(steps.slice(5)).toEqual(["rename state 2.new", NAMES, "remove log 1", "sync log 2"]);

  write(store, entriesFrom(11, "last"));
  // The mark of a clean shutdown must not reach the disk before the entries.
  expect(await stepsOf(store.close())).toEqual(["sync log 2", "sync log 2"]);
  expect(await stepsOf(store.markCopy(1))).toEqual([NAMES]);
  expect((await stepsOf(store.forget())).at(-1)).toBe(NAMES);
});

it("syncs the names of files that it sets aside or takes back before it continues", async () => {
  const machine = new Machine();
  const options = { fsync: "everysec" } as const;
  const store = await begun(machine, options);
  write(store, entriesFrom(1, "x"));
  await machine.done(store.sync());
  machine.disk.losePower();
  const events: string[] = [];
  machine.disk.onChange = (event) => events.push(event);
  const { persistence } = machine;
  const writeRecords = persistence.write.bind(persistence);
  vi.spyOn(persistence, "write").mockImplementation((changes) => {
    events.push("write a record");
    return writeRecords(changes);
  });
  for (const acceptsLoss of [false, true]) {
    await machine.done(machine.open({ ...options, acceptsLoss }).load());
    expect(events.splice(0).join("\n")).toMatch(/^rename strict-log.*\nsync the names$/m);
  }
});

it("detects missing and truncated files", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "x"));
  await machine.done(store.tick());
  const [name] = machine.files("strict-log");
  const whole = machine.disk.files()[name!]!;
  machine.disk.shorten(name!, whole.length - 5);
  await expect(machine.done(machine.open().load())).rejects.toMatchObject({ code: "DATA_CORRUPT" });
  machine.disk.lose(name!);
  await expect(machine.done(machine.open().load())).rejects.toMatchObject({ code: "DATA_CORRUPT" });
});

it("starts without its identity after a power failure that may have lost entries, and sets its files aside", async () => {
  const machine = new Machine();
  const options = { fsync: "everysec" } as const;
  const store = await begun(machine, options);
  expect(write(store, [])).toBe(true);
  await machine.done(store.sync());
  expect(write(store, entriesFrom(1, "x"))).toBe(false);
  await machine.done(store.sync());
  // A crash alone takes nothing.
  expect(await machine.done(machine.open(options).load())).toMatchObject({ id: "a" });
  machine.disk.losePower();
  const back = machine.open(options);
  expect(await machine.done(back.load())).toBeUndefined();
  expect(back.hasSetAsideFiles).toBe(true);
  const accepted = machine.open({ ...options, acceptsLoss: true });
  const kept = (await machine.done(accepted.load()))!;
  expect([kept.id, kept.state.vote, ...commandsOf(kept.entries)]).toEqual(["a", "a", "x"]);
  // A sole member continues, and a clean shutdown leaves no uncertainty.
  machine.disk.losePower();
  expect(
    await machine.done(machine.open({ ...options, isSoleFounder: true }).load()),
  ).toBeDefined();
  const orderly = machine.open({ ...options, isSoleFounder: true });
  await machine.done(orderly.load());
  await machine.done(orderly.close());
  machine.disk.losePower();
  expect(await machine.done(machine.open(options).load())).toBeDefined();
});

it.each(["everysec", "no"] as const)(
  "requires a sync for a new term, and for a vote in a known term (--fsync %s)",
  async (fsync) => {
    const store = await begun(new Machine(), { fsync });
    const state = { term: 1, vote: undefined, committed: 0 };
    expect(store.append({ state, entries: [], snapshot: undefined, isOptional: false })).toBe(true);
    expect(write(store, [], "b")).toBe(true);
    expect(write(store, entriesFrom(1, "x"), "b")).toBe(false);
  },
);

it("requires a sync for every entry with --fsync always", async () => {
  const store = await begun(new Machine());
  write(store, []);
  expect(write(store, entriesFrom(1, "x"))).toBe(true);
});

it("detects a power failure that has lost all entries since a clean restart", async () => {
  const machine = new Machine();
  const options = { fsync: "everysec" } as const;
  const first = await begun(machine, options);
  write(first, entriesFrom(1, "x"));
  await machine.done(first.close());
  const second = machine.open(options);
  await machine.done(second.load());
  const name = machine.files("strict-log").at(-1)!;
  const syncedBytes = machine.disk.files()[name]!.length;
  expect(write(second, entriesFrom(2, "acknowledged without a sync"))).toBe(false);
  machine.disk.losePower();
  machine.disk.shorten(name, syncedBytes);
  const third = machine.open(options);
  expect(await machine.done(third.load())).toBeUndefined();
  expect(third.hasSetAsideFiles).toBe(true);
});

it("resumes after a power failure if all acknowledged entries were synced", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "x"));
  await machine.done(store.sync());
  write(store, entriesFrom(2, "never acknowledged"));
  machine.disk.losePower();
  const kept = (await machine.done(machine.open().load()))!;
  expect(kept.id).toBe("a");
  expect(commandsOf(kept.entries)[0]).toBe("x");
});

it("restores a snapshot after a power failure, although no entry has followed it", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "one"));
  const snapshot = { at: { index: 1, term: 1 }, configuration: FOUNDERS };
  await machine.done(store.compact(standing({ snapshot, parts: PARTS })));
  // The sync of any other file makes the deletion of the old log durable.
  await machine.make("other");
  machine.disk.losePower();
  const found = (await machine.done(machine.open().load()))!;
  expect([found.snapshot, partsOf(found)]).toEqual([snapshot, PARTS]);
  // The parts are read again when they are loaded.
  machine.disk.damage(machine.files("strict-state")[0]!, 30);
  expect(() => partsOf(found)).toThrow(/strict-state-\d+ is damaged/);
});

it("keeps the entries that it found after a crash through a later power failure", async () => {
  const machine = new Machine();
  write(await begun(machine), entriesFrom(1, "not synced before the crash"));
  const found = (await machine.done(machine.open().load()))!;
  expect(found.entries).toHaveLength(1);
  machine.disk.losePower();
  expect((await machine.done(machine.open().load()))!.entries).toEqual(found.entries);
});

it("migrates the data that earlier releases have stored", async () => {
  const machine = new Machine();
  const earlier = new GroupStore(machine.persistence, FULL_NAME);
  await earlier.begin("a", FOUNDERS);
  const state = { term: 1, vote: "c", committed: 1 };
  const entries = entriesFrom(1, "x", "y", "z");
  await earlier.persist({ state, entries, snapshot: undefined, isOptional: false }, undefined);
  const snapshot = { at: { index: 2, term: 1 }, configuration: FOUNDERS };
  await earlier.compact({ snapshot, parts: PARTS }, 2);
  for (const _ of ["when it moves", "when it has"]) {
    const kept = (await machine.done(machine.open().load()))!;
    expect(kept).toMatchObject({ id: "a", founders: FOUNDERS, snapshot, state: { vote: "c" } });
    expect([partsOf(kept).length, ...commandsOf(kept.entries)]).toEqual([2, "z"]);
  }
  expect(await GroupStore.namesIn(machine.persistence)).toEqual([FULL_NAME]);
  expect(await earlier.isStray()).toBe(true);
});

const SNAPSHOT = { at: { index: 1, term: 1 }, configuration: FOUNDERS };

it.each([1, 4])("loses nothing if %i calls in a row fail, wherever they start", async (count) => {
  for (let first = 0, calls = 1; first <= calls; first++) {
    const machine = new Machine();
    const store = machine.open({ fsync: "everysec", isSoleFounder: true });
    store.retries.start(() => {});
    calls = 0;
    machine.disk.onChange = (what) => {
      if (calls++ >= first && calls <= first + count) throw new RingletError("DISK_FAILED", what);
    };
    const words: string[] = [];
    const writeNext = async () => {
      const word = `word${words.length}`;
      if (write(store, entriesFrom(words.push(word), word))) await machine.done(store.sync());
      expect(machine.disk.files()).toSatisfy(has(word));
    };
    const compact = () =>
      machine.done(store.compact(standing({ snapshot: SNAPSHOT, parts: PARTS })));
    await machine.done(store.markCopy(1));
    await machine.done(store.begin("a", FOUNDERS));
    await machine.done(store.markCopy(undefined));
    await writeNext();
    await writeNext();
    await compact();
    await writeNext();
    machine.disk.onChange = () => {};
    expect(await compact()).toEqual(SNAPSHOT);
    expect(machine.files("strict-").filter((name) => /new$|copy/.test(name))).toEqual([]);
    machine.disk.losePower();
    const found = await machine.done(machine.open({ isSoleFounder: true }).load());
    expect(commandsOf(found!.entries)).toEqual(words.slice(1));
  }
});

it("does not commit old entries if it stops before a received snapshot is stored", async () => {
  const machine = new Machine();
  const store = await begun(machine);
  write(store, entriesFrom(1, "never committed"));
  machine.disk.onChange = (what) => {
    if (what.startsWith("create strict-state")) throw new RingletError("DISK_FAILED", what);
  };
  const snapshot = { at: { index: 5, term: 2 }, configuration: FOUNDERS };
  const state = { term: 2, vote: undefined, committed: 5 };
  const persist = { state, entries: [], snapshot, isOptional: false };
  await expect(machine.done(store.replace(persist, { snapshot, parts: PARTS }))).rejects.toThrow();
  const found = await machine.done(machine.open().load());
  expect(found!.state).toEqual({ term: 2, vote: undefined, committed: 0 });
});

it("retains the files if a disk error interrupts their salvage", async () => {
  const machine = new Machine();
  write(await begun(machine), entriesFrom(1, "one"));
  machine.disk.onChange = (what) => {
    if (what.startsWith("create")) throw new RingletError("TOO_MANY_OPEN_FILES", what);
  };
  await expect(machine.done(machine.open().salvage())).rejects.toThrow("create");
  expect(machine.disk.files()).toSatisfy(has("one"));
});
