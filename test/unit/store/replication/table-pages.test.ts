// Tests that paging through a table returns every key once, even when a long value ends a page.
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { frameHead, frameKey } from "../../../../src/link/frame.ts";
import { ANY_LINK, LATEST_STAMP } from "../../../../src/store/kernel/kernel-ring.ts";
import { applyFrame } from "../../../../src/store/replication/apply.ts";
import { hasElements } from "../../../../src/store/replication/element-frames.ts";
import { splitFrames } from "../../../../src/store/replication/state-frames.ts";
import { TablePages } from "../../../../src/store/replication/table-pages.ts";
import { Harness } from "../harness.ts";

const PAGE_BYTES = 65_536;

it.each([
  ["a standalone node", { types: true }],
  ["a ring member", { tombstones: true }],
])("paging through the table of %s returns every key once", (_, options) => {
  const [from, to] = [new Harness(options), new Harness(options)];
  for (let i = 0; i < 400; i++) {
    from.run("set", `string:${i}`, "x".repeat(i % 100 === 0 ? 3 * PAGE_BYTES : 10));
    from.run("hset", `hash:${i}`, "field", i);
  }
  const pages = new TablePages(from.store, PAGE_BYTES);
  const memberRequests = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: PAGE_BYTES };
  let frames = 0;
  let place = { database: 0, cursor: 0 };
  for (let count = 0; place.database === 0; count++) {
    expect(count).toBeLessThan(100);
    const { parts, next } = pages.read(place, { ...memberRequests, isForDisk: false });
    for (const part of parts) {
      for (let at = 0; at < part.length; frames++) {
        const { length } = frameHead(part, at);
        applyFrame(to.store, part.slice(at, at + length));
        at += length;
      }
    }
    place = next;
  }
  pages.release();
  expect([frames, to.database.size]).toEqual([800, 800]);
});

it("writes a large hash for the disk in slices of the kernel's format", () => {
  const [from, to] = [new Harness(), new Harness()];
  const fields = Array.from({ length: 3000 }, (_, i) => `field:${i}`);
  for (const field of fields) from.run("hset", "hash", field, field.padEnd(100));
  from.run("pexpireat", "hash", 9_000_000_000_000);
  const pages = new TablePages(from.store, PAGE_BYTES);
  const options = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: PAGE_BYTES };
  const { parts } = pages.read({ database: 0, cursor: 0 }, { ...options, isForDisk: true });
  pages.release();
  const frames = parts.flatMap(splitFrames);
  expect(frames.every(hasElements)).toBe(true);
  expect(Math.max(...frames.map(({ length }) => length))).toBeLessThan(2 * PAGE_BYTES);
  for (const frame of frames) applyFrame(to.store, frame);
  expect(to.run("hlen", "hash")).toBe(fields.length);
  expect(to.run("hmget", "hash", ...fields)).toEqual(fields.map((field) => field.padEnd(100)));
  expect(to.run("pexpiretime", "hash")).toBe(9_000_000_000_000);
});

it("returns the slices of a collection consecutively, even if another has the same hash", () => {
  const from = new Harness({ tombstones: true });
  const keysByHash = new Map<number, string>();
  let large: string[] = [];
  for (let i = 0; large.length === 0; i++) {
    const { pointer, length } = from.store.place(fromLatin1(`hash:${i}`));
    const hash = from.store.types.hashOfKey(pointer, length);
    if (keysByHash.has(hash)) large = [keysByHash.get(hash)!, `hash:${i}`, "alone"];
    keysByHash.set(hash, `hash:${i}`);
  }
  for (let i = 0; i < 400; i++) {
    from.run("set", `string:${i}`, i);
    for (const key of large) from.run("hset", key, `field:${i}`, i);
  }
  const to = new Harness({ tombstones: true });
  const pages = new TablePages(from.store, PAGE_BYTES);
  const options = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: 4096 };
  const keys: string[] = [];
  for (let place = { database: 0, cursor: 0 }; place.database === 0;) {
    const { parts, next } = pages.read(place, options);
    for (const frame of parts.flatMap(splitFrames)) {
      keys.push(latin1(frameKey(frame)));
      applyFrame(to.store, frame);
    }
    place = next;
  }
  pages.release();
  expect(keys.length).toBeGreaterThan(406);
  expect(keys.filter((key, i) => key !== keys[i - 1])).toHaveLength(403);
  expect(large.map((key) => to.run("hlen", key))).toEqual([400, 400, 400]);
});
