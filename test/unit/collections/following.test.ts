/**
 * Tests followers that stop after any change and resume from there on any node. They must get every
 * change once and reach the current state.
 */
import { describe, expect, it } from "vitest";
import { defineCell } from "../../../src/collections/cell.ts";
import type { CollectionHost } from "../../../src/collections/definition.ts";
import { defineList } from "../../../src/collections/list.ts";
import { collectionMachines } from "../../../src/collections/machines.ts";
import { defineMap } from "../../../src/collections/map.ts";
import { defineSet } from "../../../src/collections/set.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import { breadth } from "../../breadth.ts";
import { Random } from "../../fuzz/random.ts";
import { done, machinesOf } from "../group/counting-group.ts";
import { RemoteProgram } from "../node-lifecycle/remote-world.ts";
import { type AnyCollection, CONTRACTS } from "./contract.ts";
import { type AnyContract, makeChanges } from "./contract-round.ts";
import { TestGroup } from "./test-group.ts";

const SETTINGS = { groupSnapshotEntries: 100, groupTimeoutMs: 60_000 };
const hostOf = (node: GroupNode): CollectionHost => ({ group: machinesOf(node) });

interface Change {
  readonly type: string;
  readonly version: number;
  readonly key?: unknown;
  readonly value?: unknown;
  readonly index?: number;
  readonly removed?: number;
  readonly inserted?: readonly unknown[];
  readonly state?: unknown;
}

interface Followable {
  changes(options?: object): AsyncGenerator<Change, void>;
}

async function begin(seed: string, nodes = 3): Promise<GroupWorld> {
  const group = new GroupWorld({
    seed,
    nodes,
    voters: 3,
    kinds: collectionMachines(),
    settings: SETTINGS,
  });
  await group.start();
  return group;
}

/** The next `count` changes behind a version. */
async function take(
  group: GroupWorld,
  from: Followable,
  count: number,
  version: unknown,
): Promise<Change[]> {
  const changes = from.changes({ from: version });
  const taken: Change[] = [];
  while (taken.length < count) taken.push((await done(group, changes.next())).value as Change);
  await changes.return();
  return taken;
}

const factsOf = ({ type, version, key, value, index, removed, inserted }: Change) => [
  ...[type, version, key, value],
  ...[index, removed, inserted],
];

describe("concurrent changes", () => {
  it("each get a version from which a follower can resume, on members and remote clients", async () => {
    const group = await begin("at once");
    const config = defineCell<number>({ name: "config", type: "number@1" });
    const cell = await done(group, config.writer(hostOf(group.node(0))));
    const program = new RemoteProgram(group, "page", group.node(2), SETTINGS);
    const page = await done(group, config.writer(program));
    for (const writer of [cell, page]) {
      const before = writer.version;
      const made = await done(group, Promise.all([1, 2, 3, 4].map((value) => writer.set(value))));
      const versions = made.map(({ version }) => version);
      expect(new Set(versions).size).toBe(4);
      expect(versions).toEqual([...versions].sort((a, b) => a - b));
      for (const reader of [cell, page]) {
        await done(group, reader.when.reaches(versions[3]!));
        const all = await take(group, reader as Followable, 4, before);
        expect(all.map(({ value, version }) => [value, version])).toEqual(
          [1, 2, 3, 4].map((value, at) => [value, versions[at]]),
        );
        for (const at of [0, 1, 2]) {
          expect(await take(group, reader as Followable, 3 - at, versions[at])).toEqual(
            all.slice(at + 1),
          );
        }
      }
    }
  });

  it("get fractional versions if one call makes several changes", async () => {
    const host = new TestGroup().join();
    const map = await defineMap<string, number>({ name: "m", type: "m" }).writer(host);
    const set = await defineSet<string>({ name: "s", type: "s" }).writer(host);
    const list = await defineList<string>({ name: "l", type: "l" }).writer(host);
    const made = [
      await map.setAll([
        ["a", 1],
        ["b", 2],
        ["c", 3],
      ]),
      await map.clear(),
      await set.addAll(["a", "b"]),
      await list.pushAll(["a", "b"]),
      await list.swap(0, 1),
    ];
    expect(made.map(({ version }) => version)).toEqual([1, 2, 3, 4, 5]);
    const versionsOf = async (followed: Followable, from: number, count: number) => {
      const changes = followed.changes({ from });
      const versions: number[] = [];
      while (versions.length < count) {
        versions.push(((await changes.next()).value as Change).version);
      }
      return versions;
    };
    const third = 1 / 3;
    expect(await versionsOf(map as Followable, 0, 6)).toEqual(
      [third, 2 * third, 1, 1 + third, 1 + 2 * third, 2].map((version) =>
        expect.closeTo(version, 9),
      ),
    );
    expect(await versionsOf(set as Followable, 0, 2)).toEqual([2.5, 3]);
    expect(await versionsOf(list as Followable, 4, 2)).toEqual([4.5, 5]);
  });
});

describe("a follower's start version", () => {
  const counts = defineMap<string, number>({ name: "counts", type: "number@1" });
  const next = async (changes: AsyncGenerator<unknown, void>) =>
    (await changes.next()).value as Change;

  it("may be ahead of the local node", async () => {
    const group = new TestGroup();
    const map = await counts.writer(group.join());
    const behind = group.join();
    const reader = await counts.reader(behind);
    behind.pause();
    await map.set("a", 1);
    const { version } = await map.set("a", 2);
    await map.set("a", 3);
    const following = next(reader.changes({ from: version }));
    behind.resume();
    expect(await following).toMatchObject({ type: "set", value: 3, version: 3 });
  });

  it("causes a reset with the full state if it is ahead of the group", async () => {
    const map = await counts.writer(new TestGroup().join());
    await map.setAll([
      ["a", 1],
      ["b", 2],
    ]);
    const changes = map.changes({ from: 1000, prefix: "b" });
    const reset = await next(changes);
    expect(reset).toMatchObject({ type: "reset", version: 1 });
    await map.set("b", 3);
    expect([...(reset.state as Iterable<unknown>)]).toEqual([["b", 2]]);
    expect(await next(changes)).toMatchObject({ type: "set", value: 3, version: 2 });
  });

  it("is awaited while the group is offline, until the collection is closed", async () => {
    const node = new TestGroup().join();
    const map = await counts.writer(node);
    await map.set("a", 1);
    node.setOnline(false);
    const later = next(map.changes({ from: 9 }));
    node.setOnline(true);
    expect(await later).toMatchObject({ type: "reset", version: 1 });
    node.setOnline(false);
    const last = map.changes({ from: 9 }).next();
    await map.close();
    expect((await last).done).toBe(true);
  });

  it("matches the version that a write returned, also with a prefix filter", async () => {
    const map = await counts.writer(new TestGroup().join());
    const changes = map.changes({ prefix: "b" });
    const { version } = await map.setAll([
      ["a", 1],
      ["b", 2],
      ["c", 3],
    ]);
    expect(await next(changes)).toMatchObject({ key: "b", version });
    expect(await next(map.changes({ from: 1 / 3, prefix: "b" }))).toMatchObject({ key: "b" });
    await map.set("b2", 4);
    expect(await next(map.changes({ from: 2 / 3, prefix: "b" }))).toMatchObject({ key: "b2" });
  });

  it("may be a numeric string, and is rejected immediately if it is invalid", async () => {
    const map = await counts.writer(new TestGroup().join());
    await map.set("a", 1);
    const kept = { from: "0" } as unknown as { from: number };
    expect(await next(map.changes(kept))).toMatchObject({ type: "set", key: "a" });
    for (const from of ["", "newest", -1, Number.NaN, Number.POSITIVE_INFINITY, {}, true]) {
      expect(() => map.changes({ from: from as number })).toThrow(
        expect.objectContaining({ code: "COLLECTION_BAD_VERSION", value: from }),
      );
    }
  });
});

const KINDS = CONTRACTS.filter(({ kind }) => kind !== "Once");

describe.each(KINDS)("a follower of a $kind", (contract) => {
  it.each(breadth([1], [1, 2]))(
    "gets each change exactly once when it resumes on any node (seed %i)",
    async (seed) => {
      const random = new Random(seed);
      const group = await begin(`following/${contract.kind}/${seed}`, 4);
      const [members, late] = [group.nodes.slice(0, 3), group.node(3)];
      const program = new RemoteProgram(group, "page", group.node(1), SETTINGS);
      const open = (host: CollectionHost) => done(group, contract.definition.writer(host));
      const writers = await Promise.all([...members.map(hostOf), program].map(open));
      const replica = new Replica(contract.kind);
      for (let round = 0; round < 40; round++) {
        await done(group, makeChanges(contract, random, writers, 12));
        if (random.oneIn(8)) program.member = random.pick(members);
        if (random.oneIn(4)) program.cut();
        if (random.oneIn(10)) {
          late.loseDisk();
          late.start();
        }
        const reader = await open(random.pick([...members.map(hostOf), program, hostOf(late)]));
        await done(group, reader.catchUp());
        const isWhole = await replica.follow(group, reader as unknown as Followable, random);
        if (isWhole) expect(replica.content).toEqual(plainContentOf(contract, reader));
      }
      expect(replica.told).toBeGreaterThan(100);
      // All tell the same, versions too.
      const from = writers[0]!.version;
      await done(group, makeChanges(contract, random, writers, 50));
      const told: unknown[][] = [];
      for (const reader of writers) {
        await done(group, reader.catchUp());
        told.push(
          (await rest(group, (reader as unknown as Followable).changes({ from }))).map(factsOf),
        );
      }
      expect(told[0]!.length).toBeGreaterThan(0);
      expect(told).toEqual(told.map(() => told[0]));
    },
  );
});

/** All changes that there are now. */
async function rest(
  { world }: GroupWorld,
  changes: AsyncGenerator<Change, void>,
  most = Number.POSITIVE_INFINITY,
): Promise<readonly Change[]> {
  const taken: Change[] = [];
  while (taken.length < most) {
    const before = taken.length;
    changes.next().then(({ value }) => taken.push(value as Change));
    if (!(await world.until(() => taken.length > before, 20))) return taken;
  }
  await changes.return();
  return taken;
}

function plainContentOf({ kind }: AnyContract, reader: AnyCollection): unknown[] {
  if (kind === "Cell") return [(reader as unknown as { readonly value: unknown }).value];
  return [...(reader as unknown as Iterable<unknown>)];
}

/** The state that a follower builds from the changes that it receives. */
class Replica {
  readonly #kind: string;
  told = 0;
  /** As a text: what was kept in a file or a page comes back so. */
  #version = "0";
  #value: unknown;
  #list: unknown[] = [];
  readonly #map = new Map<unknown, unknown>();

  constructor(kind: string) {
    this.#kind = kind;
  }

  get content(): unknown[] {
    if (this.#kind === "Cell") return [this.#value];
    if (this.#kind === "List") return this.#list;
    const sorted = [...this.#map].sort(([a], [b]) => (String(a) < String(b) ? -1 : 1));
    return this.#kind === "Set" ? sorted.map(([key]) => key) : sorted;
  }

  /** Follows for a few changes; whether it has got all that there are. */
  async follow(group: GroupWorld, from: Followable, random: Random): Promise<boolean> {
    const most = random.between(1, 40);
    const taken = await rest(group, from.changes({ from: this.#version }), most);
    for (const change of taken) this.#take(change);
    return taken.length < most;
  }

  #take(change: Change): void {
    this.told++;
    expect(change.version).toBeGreaterThanOrEqual(Number(this.#version));
    this.#version = String(change.version);
    const { type, key, value, index = 0, removed = 0, inserted = [] } = change;
    if (type === "reset") this.#reset(change.state);
    else if (this.#kind === "Cell") this.#value = value;
    else if (type === "splice") {
      expect(this.#list.splice(index, removed, ...inserted)).toHaveLength(removed);
    } else if (type === "set") this.#map.set(key, value);
    else if (type === "add") {
      expect(this.#map.has(value)).toBe(false);
      this.#map.set(value, undefined);
    } else expect(this.#map.delete(key ?? value)).toBe(true);
  }

  #reset(state: unknown): void {
    this.#value = state;
    if (this.#kind === "Cell") return;
    this.#list = [...(state as Iterable<unknown>)];
    this.#map.clear();
    for (const entry of this.#list) {
      const [key, value] = this.#kind === "Map" ? (entry as [unknown, unknown]) : [entry];
      this.#map.set(key, value);
    }
  }
}
