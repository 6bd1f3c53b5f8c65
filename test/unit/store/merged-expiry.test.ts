// Tests that a change of expiry on one replica never undoes a deletion or a write on another.

import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { runItem } from "../../../src/store/items.ts";
import { effectFrame } from "../../../src/store/replication/effect.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";
import { Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";
import { contentOf, Replica } from "./replica.ts";

const START = 1_800_000_000_000;
const FAR = 4_000_000_000_000;
const KEY = fromLatin1("k");

/** Three replicas of the key "k", which exchange nothing until they are told to. */
class Sites {
  readonly all = [new Replica(0), new Replica(1), new Replica(2)] as const;
  frames: Uint8Array[] = [];
  #now = START;

  wait(ms: number): void {
    this.#now += ms;
    for (const { store } of this.all) store.setNow(this.#now);
  }

  /** Runs work as an executor does. */
  execute(site: number, work: (replica: Replica) => void): void {
    const { store } = this.all[site]!;
    this.wait(1);
    store.kernel.setSeparateExpiry(1);
    store.beginEffects();
    work(this.all[site]!);
    this.frames.push(...store.endEffects().map((effect) => effectFrame(effect)));
  }

  run(site: number, lines: string): void {
    for (const line of lines.split("; "))
      this.execute(site, ({ harness }) => harness.raw(...line.split(" ")));
  }

  /** Delivers the frames of the writes, to the last replica in reverse order. */
  deliver(): void {
    for (const [i, replica] of this.all.entries())
      for (const frame of i === 2 ? this.frames.toReversed() : this.frames) replica.apply(frame);
    this.frames = [];
  }

  /** Copies the state of each replica to the others, with one element in each frame. */
  repair(): void {
    for (const from of [...this.all, ...this.all])
      for (const frame of recordFrames(from.store, 0, KEY, 1))
        for (const to of this.all) if (to !== from) to.apply(frame);
  }

  expectContent(content: string, message?: string): void {
    for (const replica of this.all) expect(replica.content("k"), message).toBe(content);
  }

  expectEqualStates(message?: string): void {
    for (const replica of this.all)
      expect(replica.state("k"), message).toBe(this.all[0].state("k"));
  }
}

/** Writes of every type. N stands for a digit. */
const WRITES = [
  "set k vN",
  "set k 00N",
  "incrby k N",
  "pfadd k N",
  "del s; pfadd s N; copy s k replace",
  "hset k f vN g 00N",
  "hincrby k f N",
  "rpush k N",
  "sadd k N",
  "zadd k N m",
  "xadd k N-1 f v",
  "json.set k $ N",
  "ft.sugadd k sN 1",
];
const EXPIRIES = [
  `pexpireat k ${FAR}`,
  "persist k",
  `getex k pxat ${FAR}`,
  `hpexpireat k ${FAR} fields 2 f g`,
  "hpersist k fields 1 f",
  `hgetex k pxat ${FAR} fields 1 f`,
];

describe.each(["deliver", "repair"] as const)("with %s()", (exchange) => {
  const sites = new Sites();
  const standalone = new Harness();

  it.each(WRITES)("a change of expiry after '%s' keeps what another replica did", (write) => {
    const rivals = ["del k", "hdel k f", write, ...WRITES.map((other) => `del k; ${other}`)];
    for (const rival of rivals.map((lines) => lines.replaceAll("N", "2"))) {
      for (const expiry of EXPIRIES) {
        const initial = `del k; ${write.replaceAll("N", "1")}; expire k 900; hexpire k 900 fields 1 f`;
        const message = `${rival} against ${expiry}`;
        sites.run(0, initial);
        sites.deliver();
        sites.run(0, rival);
        sites.run(1, expiry);
        const isSet = sites.all[1].harness.run("pexpiretime", "k") === FAR;
        sites[exchange]();
        for (const line of `${initial}; ${rival}`.split("; ")) standalone.raw(...line.split(" "));
        const expected = contentOf(standalone, "k");
        sites.expectContent(expected, message);
        sites.repair();
        sites.expectEqualStates(message);
        if (isSet && expected !== "missing")
          expect(sites.all[0].harness.run("pexpiretime", "k"), message).toBe(FAR);
      }
    }
  });
});

it("keeps the writes of one replica while the others change expiries at random", () => {
  const sites = new Sites();
  const standalone = new Harness();
  for (let seed = 0; seed < 300; seed++) {
    const random = new RandomSource(seed);
    const history: string[] = [];
    for (let step = 1; step < 9; step++) {
      const write = random.pick([...WRITES, "hdel k f"]).replaceAll("N", String(step));
      const lines = random.chance(0.5) ? `del k; ${write}` : write;
      for (const line of lines.split("; ")) standalone.raw(...line.split(" "));
      sites.run(0, lines);
      const [site, expiry] = [random.below(3), random.pick(EXPIRIES)];
      sites.run(site, expiry);
      history.push(lines, `${site}: ${expiry}`);
      for (let left = 4; left > 0 && sites.frames.length > 0; left--)
        random.pick(sites.all).apply(random.pick(sites.frames));
    }
    sites.deliver();
    sites.expectContent(contentOf(standalone, "k"), history.join("\n"));
    sites.repair();
    sites.expectEqualStates(history.join("\n"));
  }
});

it.each(["hset k f 1", "hincrby k f 1"])(
  "deletes the expiry of a field with the '%s' that it saw",
  (write) => {
    const sites = new Sites();
    sites.run(1, write);
    sites.run(0, "set k text");
    sites.run(2, write);
    sites.run(1, `hpexpireat k ${FAR} fields 1 f`);
    sites.deliver();
    sites.expectContent("f=1");
    sites.expectEqualStates();
    expect(sites.all[0].harness.run("hpexpiretime", "k", "fields", 1, "f")).toEqual([-1]);
  },
);

it("keeps concurrent additions to a key that replaces a deleted and touched string", () => {
  const sites = new Sites();
  sites.run(1, "set k old");
  sites.run(0, "del k; sadd k a");
  sites.run(1, `pexpireat k ${FAR}`);
  sites.all[1].apply(sites.frames[1]!);
  sites.run(1, "sadd k b");
  sites.deliver();
  sites.expectContent("set a b");
  sites.expectEqualStates();
});

it("restores the exact text of fields that expired before their extension arrived", () => {
  const sites = new Sites();
  sites.run(0, "hset k f 007 g text; hpexpire k 50 fields 2 f g");
  sites.deliver();
  sites.run(1, "hpersist k fields 2 f g");
  sites.wait(100);
  expect(sites.all[0].content("k")).toBe("missing");
  sites.deliver();
  sites.expectContent("f=007 g=text");
  sites.expectEqualStates();
});

it("leaves the same tombstone of an expired field if its frames arrive again", () => {
  const sites = new Sites();
  sites.run(0, "hset k f 007 g text h kept; hpexpire k 50 fields 2 f g");
  sites.wait(100);
  const before = sites.all[0].state("k");
  expect(sites.all[0].apply(sites.frames.at(-1)!)).toBe("equal");
  sites.deliver();
  expect(sites.all[0].state("k")).toBe(before);
  sites.expectEqualStates();
});

it("keeps the expiry and concurrent additions of a copied HyperLogLog", () => {
  const sites = new Sites();
  sites.run(0, "pfadd s 1; copy s k");
  sites.deliver();
  sites.run(0, "pfadd k 2");
  sites.run(1, `pexpireat k ${FAR}; pfadd k 3`);
  sites.deliver();
  for (const { harness } of sites.all)
    expect([harness.run("pfcount", "k"), harness.run("pexpiretime", "k")]).toEqual([3, FAR]);
});

it("keeps the value and the flags of a memcached item that replaces a touched one", () => {
  const sites = new Sites();
  const item = ({ store }: Replica, operation: Parameters<typeof runItem>[3]) =>
    runItem(store, store.databases[0]!, store.place(KEY), operation).item;
  const set = (flags: number) => (replica: Replica) =>
    item(replica, { do: "store", mode: "set", flags, exptime: 0, value: fromLatin1(`${flags}`) });
  const flags = () => sites.all.map((replica) => item(replica, { do: "read" })?.flags);
  sites.execute(0, set(5));
  sites.deliver();
  sites.execute(0, set(6));
  sites.execute(1, (replica) => item(replica, { do: "touch", exptime: 100 }));
  expect(flags()).toEqual([6, 5, 5]);
  sites.deliver();
  sites.run(2, "rename k other; rename other k");
  sites.expectContent('"6"');
  expect(flags()).toEqual([6, 6, 6]);
});

it("keeps a deletion at the memory limit", () => {
  const sites = new Sites();
  sites.run(0, "set k old");
  sites.deliver();
  for (const { store } of sites.all) store.setMaxMemory(1, "noeviction");
  sites.run(0, "del k");
  sites.run(1, "expire k 100");
  expect(sites.all[2].store.makeRoom(1)).toBe(false);
  expect(sites.all[2].apply(sites.frames[1]!)).toBe("applied");
  sites.deliver();
  sites.expectContent("missing");
});
