// The documents of a split, and what a table shows between the split and the deletion of the keys
// that have moved.
import { describe, expect, it } from "vitest";
import { keySlot } from "../../../../src/base/key-slot.ts";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import type { StoredShard } from "../../../../src/cluster/membership/document.ts";
import { NO_LINKS } from "../../../../src/group/links/standalone-links.ts";
import { decodeWrite } from "../../../../src/link/frame.ts";
import { TableGroups } from "../../../../src/native-snapshot/table-groups.ts";
import { nodeRuntime } from "../../../../src/runtime/node/node-runtime.ts";
import { isGap, readChange } from "../../../../src/store/changes/change.ts";
import { ChangeStreams } from "../../../../src/store/changes/streams.ts";
import { encodeBegin, encodeSplit, SECRET_BYTES } from "../../../../src/strict/log/entry.ts";
import { OwnedSlots } from "../../../../src/strict/shards/owned-slots.ts";
import { ShardMap } from "../../../../src/strict/shards/shard-map.ts";
import { begun, halves } from "../../../../src/strict/split/edits.ts";
import { SplitState } from "../../../../src/strict/split/split-state.ts";
import { encodeStep, type SplitStep } from "../../../../src/strict/split/split-step.ts";
import { recordsOf, sourceParts } from "../../native-snapshot/sent-streams.ts";
import { decodeReply } from "../../store/decode-reply.ts";
import { Member } from "../machine-under-test.ts";

const NOBODY = { repliesTo: () => undefined };
const KEYS = Array.from({ length: 200 }, (_, index) => `key:${index}`);
const stays = (key: string) => keySlot(fromLatin1(key)) < 8192;
const STAYING = KEYS.filter(stays).sort();
const MOVING = KEYS.filter((key) => !stays(key));
const SPLIT: SplitStep = { kind: "decide", id: 2, owns: { shard: 0, ranges: [[0, 8191]] } };

function shard(): Member {
  const member = new Member();
  member.machine.splits = new SplitState();
  const first = { logVersion: 5, slots: new OwnedSlots(0, 1, [[0, 16383]]) };
  member.machine.apply(encodeBegin(1000, new Uint8Array(SECRET_BYTES), first), 1, NOBODY);
  return member;
}

function apply({ machine }: Member, step: SplitStep): void {
  const entry = encodeSplit(0, { index: 0, digest: 0 }, encodeStep(step));
  machine.apply(entry, machine.index + 1, NOBODY);
}

function filled(keys = KEYS): Member {
  const member = shard();
  member.run(...keys.map((key) => `HSET ${key} name same`));
  return member;
}

const read = (member: Member, line: string) => decodeReply(member.read(line));

describe("until the keys that have moved are deleted", () => {
  it("KEYS, SCAN, DBSIZE and RANDOMKEY leave them out, also after a snapshot", () => {
    const member = filled();
    apply(member, SPLIT);
    const copy = shard();
    copy.machine.resume(
      Array.from(member.machine.parts(), (part) => part.slice()),
      3,
    );
    for (const one of [member, copy]) {
      expect(one.machine.store!.databases[0]!.size).toBe(KEYS.length);
      for (const line of ["KEYS *", "KEYS key:*"]) {
        expect((read(one, line) as string[]).sort()).toEqual(STAYING);
      }
      for (const line of ["SCAN 0 COUNT 1000", "SCAN 0 COUNT 5000"]) {
        expect((read(one, line) as string[][])[1]!.sort()).toEqual(STAYING);
      }
      expect(read(one, "DBSIZE")).toBe(STAYING.length);
      for (let left = 50; left > 0; left--) expect(STAYING).toContain(read(one, "RANDOMKEY"));
    }
  });

  it("RANDOMKEY finds no key if all keys have moved", () => {
    const member = filled(MOVING);
    apply(member, SPLIT);
    expect(read(member, "RANDOMKEY")).toBeNull();
  });

  it("search leaves them out", () => {
    const member = filled();
    member.run("FT.CREATE index SCHEMA name TAG");
    const query = "FT.SEARCH index @name:{same} LIMIT 0 0";
    expect(read(member, query)).toEqual([KEYS.length]);
    apply(member, SPLIT);
    expect(read(member, query)).toEqual([STAYING.length]);
    member.machine.store!.search!.close();
  });

  it("an export leaves them out, and fails if the split happens while it runs", async () => {
    const member = filled();
    const store = member.machine.store!;
    const options = { form: "stored", withDigests: false, maxBytes: 512 } as const;
    const early = new TableGroups(sourceParts(store), options).read();
    await early.next();
    apply(member, SPLIT);
    await expect(async () => {
      for await (const _ of early);
    }).rejects.toThrow("the shard was split");
    const keys = (await recordsOf(store)).map((frame) => latin1(decodeWrite(frame).key));
    expect([...new Set(keys)].sort()).toEqual(STAYING);
  });
});

it("a change stream gets the earlier changes and a gap, but not the deletion of moved keys", () => {
  const member = filled();
  const { store } = member.machine;
  const streams = new ChangeStreams({ store, runtime: nodeRuntime, maxBytes: () => 2 ** 20 });
  streams.follow({ followed: [], found() {}, more() {} });
  member.run(`SET ${MOVING[0]} before`);
  apply(member, SPLIT);
  apply(member, { kind: "delete", database: 0, keys: MOVING.map((key) => fromLatin1(key)) });
  apply(member, { kind: "clean", version: 2 });
  member.run(`DEL ${STAYING[0]}`);
  streams.catchUp();
  const cursor = streams.log.from(0)!;
  const events = Array.from({ length: streams.log.end }, () => {
    const frame = streams.log.read(cursor)!;
    const change = isGap(frame) ? undefined : readChange(frame);
    return change && "key" in change ? `${change.kind} ${latin1(change.key)}` : "gap";
  });
  expect(events).toEqual([`set ${MOVING[0]}`, "gap", `deleted ${STAYING[0]}`]);
  expect(store!.databases[0]!.size).toBe(STAYING.length - 1);
  streams.close();
});

it("a split that the log has cancelled cannot take effect later", () => {
  const member = shard();
  apply(member, { kind: "decide", id: 2 });
  apply(member, SPLIT);
  expect(member.machine.slots!.count).toBe(16384);
});

it("the lower half of the slots stays, across ranges", () => {
  expect(halves([[0, 2]])).toEqual([[[0, 1]], [[2, 2]]]);
  expect(
    halves([
      [0, 0],
      [10, 14],
    ]).map(String),
  ).toEqual(["0,0,10,11", "12,14"]);
});

it.each([
  [[0, 0], "it has a single slot"],
  [[0, 16383], "the spare member dc/r/1 is down"],
] as const)("a shard with the slots %j is not split: %s", (range, reason) => {
  const members = ["dc/r/0", "dc/r/1"].map((place) => ({ place, datacenter: "dc", rack: "r" }));
  const shards: StoredShard[] = [{ members: ["dc/r/0"], slots: [range], version: 1 }];
  const document = { version: 0, members, shards };
  const map = new ShardMap({ ...NO_LINKS, self: "dc/r/0" }, document);
  expect(() => begun(document, map, 0, 0)).toThrow(reason);
});
