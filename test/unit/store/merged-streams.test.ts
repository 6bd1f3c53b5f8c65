// Streams and consumer groups on replicas that write concurrently and merge in any order.
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { StreamValue } from "../../../src/commands/stream/stream-value.ts";
import { decodeWrite } from "../../../src/link/frame.ts";
import { readElements } from "../../../src/native-snapshot/collection-elements.ts";
import { streamOfElements } from "../../../src/native-snapshot/commands/stream-elements.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { applyFrame } from "../../../src/store/replication/apply.ts";
import { elementFrame, recordFrames } from "../../../src/store/replication/record-frames.ts";
import { breadth } from "../../breadth.ts";
import { decodeReply } from "./decode-reply.ts";
import { type Argument, Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";
import { Replica } from "./replica.ts";

const START = 1_800_000_000_000;
const READ = ["xreadgroup", "group", "g", "c"];
const NEW = ["streams", "k", ">"];

type Entries = [id: string, items: string[]][];
const entriesOf = (reply: unknown) => (reply === null ? [] : (reply as [[string, Entries]])[0][1]);
const valuesOf = (reply: unknown) => entriesOf(reply).map(([, items]) => items[1]!);
const fieldsOf = (reply: unknown) =>
  Object.fromEntries((reply as unknown[]).flatMap((v, i, all) => (i % 2 ? [[all[i - 1], v]] : [])));

/** Replicas whose frames are delivered only on request. */
class Sides {
  readonly replicas: Replica[];
  readonly frames: Uint8Array[] = [];
  now = START;

  constructor(count = 2) {
    this.replicas = Array.from({ length: count }, (_, node) => new Replica(node));
  }

  /** Runs a command one ms after the previous one, unless `now` is given. */
  run(side: number, command: readonly Argument[], now = ++this.now): unknown {
    const { store, harness } = this.replicas[side]!;
    store.setNow(now);
    store.beginEffects();
    const reply = decodeReply(harness.raw(...command));
    const frames = store.endFrames();
    for (let at = 0; at < frames.length;) {
      const length = new DataView(frames.buffer).getUint32(at, true);
      this.frames.push(frames.slice(at, at + length));
      at += length;
    }
    return reply;
  }

  add(side: number, ...values: string[]): string[] {
    return values.map((value) => this.run(side, ["xadd", "k", "*", "v", value]) as string);
  }

  read(side: number, ...options: Argument[]): string[] {
    return valuesOf(this.run(side, [...READ, ...options, ...NEW]));
  }

  info(side: number) {
    return fieldsOf(this.run(side, ["xinfo", "stream", "k"]));
  }

  groups(side: number) {
    return (this.run(side, ["xinfo", "groups", "k"]) as unknown[]).map(fieldsOf);
  }

  /** Delivers all frames to all replicas in a random order, and checks that they are equal. */
  heal(random = new RandomSource(1)): void {
    const frames = this.frames.splice(0);
    for (const replica of this.replicas) {
      replica.store.setNow(this.now);
      const order = frames.map((frame) => ({ frame, place: random.fraction() }));
      for (const { frame } of order.sort((a, b) => a.place - b.place)) replica.apply(frame);
    }
    const states = this.replicas.map((replica) => [
      replica.state("k"),
      replica.harness.raw("xinfo", "stream", "k", "full", "count", 0),
    ]);
    for (const state of states) expect(state).toEqual(states[0]);
  }

  /** Replaces a replica with an empty one that receives a copy from another replica. */
  restart(side: number, source: number): void {
    const frames = [...recordFrames(this.replicas[source]!.store, 0, fromLatin1("k"), 500)];
    const replica = new Replica(side);
    replica.store.setNow(this.now);
    for (const frame of frames) replica.apply(frame);
    this.replicas[side] = replica;
  }
}

/** Returns two replicas that share a stream with the group g, which has read `filler` entries. */
function withGroup(filler = 0): Sides {
  const sides = new Sides();
  sides.run(0, ["xgroup", "create", "k", "g", "$", "mkstream"]);
  for (let i = 0; i < filler; i++) sides.add(0, "filler");
  sides.read(0, "noack");
  sides.heal();
  return sides;
}

describe("stream IDs", () => {
  it("differ between members that write in the same millisecond, and match Redis on the usual writer", () => {
    const sides = new Sides(3);
    const ids = [0, 1, 2].map((side) =>
      ["*", "*", `${START}-*`].map((id) => sides.run(side, ["xadd", "k", id, "f", "v"], START)),
    );
    expect(ids).toEqual(
      [0, 2e6, 3e6].map((first) => [0, 1, 2].map((i) => `${START}-${first + i}`)),
    );
    sides.heal();
    expect(sides.run(0, ["xadd", "k", "*", "f", "v"], START)).toBe(`${START}-${1024e6}`);
    expect(sides.run(1, ["xadd", "k", "*", "f", "v"], START)).toBe(`${START}-${1026e6}`);
    sides.heal();
    expect(sides.info(2).length).toBe(11);
  });

  it("let the newer write win if they are explicit and equal, and a group reads it too", () => {
    const sides = withGroup();
    sides.run(0, ["xadd", "k", "5-1", "v", "older"]);
    expect(sides.read(0)).toEqual(["older"]);
    sides.run(1, ["xadd", "k", "5-1", "v", "newer"]);
    sides.heal();
    expect(sides.read(0)).toEqual(["newer"]);
  });
});

describe("stream metadata", () => {
  it("keeps the highest IDs and the sum of the counts", () => {
    const sides = new Sides();
    for (const id of ["1-1", "2-1"]) sides.run(0, ["xadd", "k", id, "f", "v"]);
    sides.heal();
    sides.run(0, ["xadd", "k", "9-1", "f", "v"]);
    sides.run(0, ["xdel", "k", "9-1"]);
    sides.run(1, ["xdel", "k", "1-1"]);
    sides.heal();
    expect(sides.info(1)).toMatchObject({
      "last-generated-id": "9-1",
      "max-deleted-entry-id": "9-1",
      "entries-added": 3,
    });
    expect(sides.replicas[1]!.harness.raw("xadd", "k", "8-1", "f", "v")).toMatch(/^-ERR The ID/);
  });

  it("follows XSETID, also downwards and against a concurrent creation", () => {
    const sides = new Sides();
    sides.run(0, ["xadd", "k", "maxlen", 0, "7-1", "f", "v"]);
    sides.run(0, ["xsetid", "k", "90-0", "entriesadded", 50]);
    sides.run(1, ["xadd", "k", "3-1", "f", "v"]);
    sides.heal();
    expect(sides.info(1)).toMatchObject({ "last-generated-id": "90-0", "entries-added": 51 });
    sides.run(1, ["xsetid", "k", "4-0"]);
    sides.heal();
    expect(sides.info(0)).toMatchObject({ "last-generated-id": "4-0", "entries-added": 51 });
  });

  it("is valid when a DEL covers only the older part", () => {
    const sides = withGroup(3);
    sides.run(0, ["del", "k"]);
    const [id] = sides.add(1, "later");
    sides.read(1);
    sides.heal();
    expect(sides.info(0)).toMatchObject({ length: 1, "last-generated-id": id, groups: 0 });
    sides.run(0, ["xgroup", "create", "k", "g", 0]);
    expect(sides.groups(0)).toMatchObject([{ pending: 0, consumers: 0, lag: 1 }]);
  });

  it("is equal on all replicas after a write to a stream whose older part has expired", () => {
    const sides = withGroup(3);
    sides.run(0, ["pexpire", "k", 50]);
    sides.now += 100;
    sides.add(1, "later");
    sides.heal();
    sides.run(1, ["xgroup", "create", "k", "other", "$"]);
    sides.heal();
    expect(sides.info(0)).toMatchObject({ length: 1, groups: 1 });
  });
});

describe("consumer groups", () => {
  it("stay separate if their names differ, and merge if their names are equal", () => {
    const sides = new Sides();
    for (const side of [0, 1]) {
      sides.run(side, ["xgroup", "create", "k", `only${side}`, "$", "mkstream"]);
      sides.run(side, ["xgroup", "create", "k", "g", "$"]);
      sides.add(side, "read", `unread${side}`);
      sides.read(side, "count", 1);
    }
    sides.run(0, ["xreadgroup", "group", "only0", "c", ...NEW]);
    sides.heal();
    expect(sides.groups(0)).toMatchObject([
      { name: "g", pending: 2, lag: 2, "entries-read": 2 },
      { name: "only0", pending: 2, lag: 2 },
      { name: "only1", pending: 0, lag: 4 },
    ]);
    expect(sides.read(1)).toEqual(["unread0", "unread1"]);
  });

  it("start at the earlier ID if both sides have created them", () => {
    const sides = new Sides();
    sides.run(0, ["xgroup", "create", "k", "g", "$", "mkstream"]);
    sides.add(0, "a");
    sides.add(1, "b");
    sides.run(1, ["xgroup", "create", "k", "g", "$"]);
    sides.heal();
    expect(sides.read(1)).toEqual(["a", "b"]);
  });

  it("inherit nothing from a destroyed predecessor, whose elements are removed later", () => {
    const sides = withGroup();
    sides.run(0, ["xgroup", "destroy", "k", "g"]);
    sides.run(0, ["xgroup", "create", "k", "g", "$"]);
    sides.add(1, "a");
    sides.read(1);
    sides.heal();
    expect(sides.groups(0)).toMatchObject([{ pending: 0, consumers: 0, lag: 1 }]);
    expect(sides.read(0, "noack")).toEqual(["a"]);
    const size = () => StreamValue.peek(sides.replicas[0]!.store, 0, fromLatin1("k"))!.size;
    const withOrphans = size();
    sides.now += 700_000;
    sides.read(0);
    expect(size()).toBe(withOrphans - 3);
    sides.heal();
  });

  it("keep the higher last ID, and go back with SETID", () => {
    const sides = withGroup();
    const ids = sides.add(0, "a", "b", "c");
    sides.heal();
    sides.read(0);
    sides.read(1, "count", 1);
    sides.heal();
    expect(sides.groups(1)).toMatchObject([{ "last-delivered-id": ids[2], lag: 0 }]);
    sides.run(1, ["xgroup", "setid", "k", "g", ids[0]!]);
    sides.heal();
    expect(sides.read(0)).toEqual(["b", "c"]);
  });

  it("count the pending entries of consumers that both sides have changed", () => {
    const sides = withGroup();
    const ids = sides.add(0, "a", "b", "c");
    sides.read(0);
    sides.heal();
    sides.add(1, "d");
    sides.read(1);
    sides.run(0, ["xack", "k", "g", ids[0]!]);
    sides.run(1, ["xclaim", "k", "g", "other", 0, ids[1]!]);
    sides.heal();
    const owners = () => (sides.run(0, ["xpending", "k", "g"]) as unknown[])[3];
    expect(String(owners())).toBe("c,2,other,1");
    expect(valuesOf(sides.run(0, [...READ, "streams", "k", 0]))).toEqual(["c", "d"]);
    sides.add(1, "e");
    sides.read(1);
    sides.run(0, ["xgroup", "delconsumer", "k", "g", "c"]);
    sides.heal();
    expect(String(owners())).toBe("c,1,other,1");
    expect(sides.run(0, ["xgroup", "delconsumer", "k", "g", "c"])).toBe(1);
  });

  describe.each([0, 300])("with %i older entries", (filler) => {
    /** Returns replicas whose groups g and h have skipped the entries late1 and late2. */
    function withLateEntries(): Sides {
      const sides = withGroup(filler);
      sides.run(0, ["xgroup", "create", "k", "h", "$"]);
      for (const i of [1, 2]) {
        sides.add(1, `late${i}`);
        sides.add(0, "read");
      }
      sides.read(0, "noack");
      sides.run(0, ["xreadgroup", "group", "h", "c", ...NEW]);
      sides.heal();
      return sides;
    }

    it("deliver late entries once to each group", () => {
      const sides = withLateEntries();
      sides.add(0, "new");
      expect(sides.groups(0)).toMatchObject([{ lag: 3 }, { lag: 3 }]);
      expect(sides.read(0, "count", 1)).toEqual(["late1"]);
      expect(sides.read(0)).toEqual(["late2", "new"]);
      expect(sides.groups(0)).toMatchObject([{ lag: 0, pending: 3 }, { lag: 3 }]);
      const other = sides.run(0, ["xreadgroup", "group", "h", "c", ...NEW]);
      expect(valuesOf(other)).toEqual(["late1", "late2", "new"]);
      sides.heal();
      sides.restart(0, 1);
      expect([sides.read(0), sides.read(1)]).toEqual([[], []]);
    });

    it.each(["rename", "copy"])("deliver the same entries after %s", (command) => {
      const sides = withLateEntries();
      sides.run(0, [command, "k", "to"]);
      sides.heal();
      expect(valuesOf(sides.run(1, [...READ, "streams", "to", ">"]))).toEqual(["late1", "late2"]);
    });

    it("deliver the same entries after DUMP and RESTORE", () => {
      const sides = withLateEntries();
      const standalone = new Harness();
      for (const { store } of [standalone, ...sides.replicas]) store.valueFormat = redisValues;
      const dump = sides.replicas[0]!.harness.raw("dump", "k");
      const before = sides.groups(1);
      const bytes = fromLatin1(dump.slice(dump.indexOf("\n") + 1, -2));
      sides.run(1, ["del", "k"]);
      sides.run(1, ["restore", "k", 0, bytes]);
      sides.heal();
      expect(sides.groups(0)).toEqual(before);
      expect([sides.read(0, "count", 1), sides.read(0)]).toEqual([["late1"], ["late2"]]);
      expect(standalone.raw("restore", "k", 0, bytes)).toBe("+OK\r\n");
      const claimed = standalone.run("xautoclaim", "k", "g", "c", 0, 0) as [string, Entries];
      expect(claimed[1].map(([, items]) => items[1])).toEqual(["late1", "late2"]);
    });

    it("keep their state in a snapshot for a standalone store or for Redis", () => {
      const sides = withLateEntries();
      const [last] = sides.add(0, "deleted");
      sides.run(0, ["xdel", "k", last!]);
      const { store, harness } = sides.replicas[0]!;
      const frame = elementFrame(store, harness.find("k"));
      const standalone = new Harness();
      standalone.store.setNow(sides.now);
      applyFrame(standalone.store, frame);
      const info = ["xinfo", "stream", "k", "full"];
      expect(standalone.raw(...info)).toBe(harness.raw(...info));
      expect(standalone.raw("xadd", "k", last!, "f", "v")).toMatch(/^-ERR The ID/);
      const read = () => valuesOf(standalone.run(...READ, ...NEW));
      expect([read(), read()]).toEqual([["late1", "late2"], []]);

      const { lastId, groups } = streamOfElements(readElements(frame, decodeWrite(frame)).items);
      expect(lastId).toBe(last);
      expect(groups.map((group) => [group.lastId, group.pending.length])).toEqual(
        sides.groups(0).map((group) => [group["last-delivered-id"], group.pending + 2]),
      );
    });
  });
});

describe("random histories", () => {
  it("have the replies of a standalone store without faults", () => {
    const random = new RandomSource(7);
    const sides = new Sides();
    const standalone = new Harness();
    const ids = ["0-0"];
    const id = () => ids.at(-1 - random.below(Math.min(ids.length, 12)))!;
    const group = () => random.pick(["g", "h"]);
    const consumer = () => random.pick(["c", "d"]);
    const read = () => ["xreadgroup", "group", group(), consumer(), "count", 1 + random.below(3)];
    const usual: (() => Argument[])[] = [
      () => ["xadd", "k", "*", "f", "v"],
      () => ["xadd", "k", "maxlen", "~", 200, "*", "f", "v"],
      () => [...read(), ...NEW],
      () => [...read(), "streams", "k", id()],
      () => ["xack", "k", group(), id(), id()],
    ];
    const rare: (() => Argument[])[] = [
      () => ["xgroup", "create", "k", group(), random.pick(["$", id()]), "mkstream"],
      () => ["xgroup", "setid", "k", group(), id(), "entriesread", random.below(9) - 1],
      () => ["xgroup", random.pick(["createconsumer", "delconsumer"]), "k", group(), consumer()],
      () => [...read(), "noack", ...NEW],
      () => ["xclaim", "k", group(), consumer(), 0, id(), "force", "lastid", id()],
      () => ["xautoclaim", "k", group(), consumer(), 0, id(), "count", 2],
      () => ["xdel", "k", id()],
      () => ["xsetid", "k", id()],
      () => (random.chance(0.2) ? ["xgroup", "destroy", "k", group()] : ["xpending", "k", group()]),
      () => ["xtrim", "k", "maxlen", random.chance(0.1) ? 0 : 250],
    ];
    for (let step = 0; step < 1200; step++) {
      const command = random.pick(random.chance(0.25) ? rare : usual)();
      sides.now += random.below(2);
      standalone.store.setNow(sides.now);
      const reply = sides.run(0, command, sides.now);
      expect(reply, `${step}: ${command}`).toEqual(decodeReply(standalone.raw(...command)));
      if (command[0] === "xadd") ids.push(reply as string);
      const info = ["xinfo", "stream", "k", "full", "count", 2];
      expect(sides.replicas[0]!.harness.raw(...info), `${step}: ${command}`).toBe(
        standalone.raw(...info),
      );
    }
    sides.heal();
  });

  it.each([0, 200])("deliver every entry, and no member repeats one (%i older)", (filler) => {
    for (let seed = 0; seed < breadth(2, 5); seed++) {
      const random = new RandomSource(seed);
      const sides = new Sides(3);
      for (const side of [0, 1, 2]) sides.run(side, ["xgroup", "create", "k", "g", 0, "mkstream"]);
      for (let i = 0; i < filler; i++) sides.add(0, "filler");
      sides.read(0, "noack");
      sides.heal();
      const owed = new Map<string, string>();
      const delivered = new Set<string>();
      /** For each member, the entries whose delivery it must know of. */
      let known = [0, 1, 2].map(() => new Set<string>());
      const read = (side: number, ...options: Argument[]) => {
        for (const value of sides.read(side, ...options)) {
          expect(known[side], `seed ${seed}`).not.toContain(value);
          known[side]!.add(value);
          delivered.add(value);
        }
      };
      const heal = () => {
        sides.heal(random);
        known = known.map(() => new Set(delivered));
      };
      for (let step = 0; step < 250; step++) {
        const side = random.below(3);
        const choice = random.below(100);
        sides.now += random.below(2);
        if (choice < 40) {
          const id = sides.run(side, ["xadd", "k", "*", "v", step], sides.now + side * 3) as string;
          expect(owed.has(id)).toBe(false);
          owed.set(id, String(step));
        } else if (choice < 60) {
          read(side, "count", 1 + random.below(3), ...(random.chance(0.3) ? ["noack"] : []));
        } else if (choice < 70 && owed.size > 0) {
          const id = random.pick([...owed.keys()]);
          if (choice < 66) sides.run(side, ["xack", "k", "g", id]);
          else if (sides.run(side, ["xdel", "k", id]) === 1) owed.delete(id);
        } else if (choice < 98 && sides.frames.length > 0) {
          for (let i = 0; i < 5; i++) sides.replicas[side]!.apply(random.pick(sides.frames));
        } else {
          heal();
          sides.restart(side, (side + 1) % 3);
        }
      }
      heal();
      const unread = [...owed.values()].filter((value) => !delivered.has(value));
      expect(sides.groups(1), `seed ${seed}`).toMatchObject([{ lag: unread.length }]);
      expect(sides.read(seed % 3).sort(), `seed ${seed}`).toEqual(unread.sort());
      sides.heal(random);
      expect(sides.read((seed + 1) % 3)).toEqual([]);
    }
  });
});

it("refuses or survives frames with damaged stream elements", () => {
  const sides = withGroup(2);
  sides.run(0, ["xdel", "k", sides.add(0, "a", "b")[0]!]);
  sides.read(0);
  const [frame] = recordFrames(sides.replicas[0]!.store, 0, fromLatin1("k"));
  const replica = new Replica(1);
  replica.store.setNow(sides.now);
  // The count of an entry's items is the byte before the length of its first field.
  const countAt = latin1(frame!).indexOf("\x02\x01v");
  const withByte = (at: number, byte: number) => frame!.with(at, byte);
  expect(() => replica.apply(withByte(countAt, 200))).toThrow();
  for (let at = 57; at < frame!.length; at += 7) {
    const target = new Replica(1);
    target.store.setNow(sides.now);
    try {
      target.apply(withByte(at, at % 2 === 0 ? 0xff : frame![at]! ^ 1));
    } catch (error) {
      expect(error).not.toBeInstanceOf(WebAssembly.RuntimeError);
      continue;
    }
    target.harness.raw("xinfo", "stream", "k", "full");
    target.harness.raw("xadd", "k", "maxlen", 2, "*", "f", "v");
    target.harness.raw(...READ, ...NEW);
  }
});

it("entries that both sides have released are claimed once after the merge", () => {
  const sides = withGroup();
  const [a, b] = sides.add(0, "a", "b", "c");
  sides.read(0);
  sides.heal();
  expect(sides.run(0, ["xnack", "k", "g", "fail", "ids", 1, a!])).toBe(1);
  expect(sides.run(1, ["xnack", "k", "g", "fail", "ids", 2, a!, b!])).toBe(2);
  sides.heal();
  expect(sides.read(0, "claim", 3_600_000)).toEqual(["a", "b"]);
  sides.heal();
  expect(sides.read(1, "claim", 3_600_000)).toEqual([]);
});

describe("XDELEX and XACKDEL", () => {
  it("ACKED preserves an entry that a merge has put below the group's last delivered ID", () => {
    const sides = withGroup();
    const [late] = sides.add(0, "late");
    sides.add(1, "read");
    sides.read(1, "noack");
    sides.heal();
    const remove = ["xdelex", "k", "acked", "ids", 1, late!];
    expect(sides.run(1, remove)).toEqual([2]);
    expect(sides.read(1, "noack")).toEqual(["late"]);
    expect(sides.run(1, remove)).toEqual([1]);
    sides.heal();
  });

  it("concurrent deletions merge", () => {
    const sides = withGroup();
    const ids = sides.add(0, "a", "b", "c");
    sides.read(0);
    sides.heal();
    expect(sides.run(0, ["xackdel", "k", "g", "ids", 1, ids[0]!])).toEqual([1]);
    expect(sides.run(1, ["xdelex", "k", "delref", "ids", 1, ids[2]!])).toEqual([1]);
    sides.heal();
    expect(sides.info(0)).toMatchObject({
      length: 1,
      "entries-added": 3,
      "last-generated-id": ids[2],
      "max-deleted-entry-id": ids[2],
    });
    expect(sides.groups(1)).toMatchObject([{ pending: 1 }]);
  });
});
