// Tests the import of RDB files without digests, and of those with a value that cannot be read.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { editRdb } from "../moves/file-edits.ts";
import { temporaryFolder } from "../restartable-server.ts";
import { relayTo, replacingOnce } from "./relay.ts";
import { exportFrom, importInto, runLines, startStandalone } from "./servers.ts";

const text = (value: string) => String.fromCharCode(value.length) + value;
const EXPIRY = "\xfc\x00\x00\x00\x00\x00\x08\x00\x00";
const SKIPPED = '; the import is INCOMPLETE: skipped 1 unreadable key ("victim")';

/** Returns a file as Redis writes it, with a part between two strings. */
function fileWith(part: string): string {
  const path = join(temporaryFolder(), "dump.rdb");
  const string = (key: string) => `\0${text(key)}${text("value-1")}`;
  writeFileSync(
    path,
    `REDIS0011${string("before")}${part}${string("after")}\xff${"\0".repeat(8)}`,
    "latin1",
  );
  editRdb(path, String);
  return path;
}

it("a file without digests is read back, and a key that arrives damaged is named", async () => {
  const relay = await relayTo(await startStandalone(), {
    requests: replacingOnce("value-1", "value-2"),
  });
  await expect(importInto(relay, fileWith(""))).rejects.toThrow(
    'the imported data does not equal the file: 1 key differs: "before" (different)',
  );
});

it("the scores of a packed sorted set are read back exactly", async () => {
  const scores = ["-0", "7", "0.1", "0.10000000000000001", "9007199254740993", "1.5e-07", "inf"];
  const item = (value: string) =>
    String.fromCharCode(0x80 | value.length) + value + String.fromCharCode(value.length + 1);
  const sets = scores.map((score) => {
    const items = `${item("m")}${item(score)}\xff`;
    return `\x11${text(score)}${text(`${String.fromCharCode(6 + items.length)}\0\0\0\x02\0${items}`)}`;
  });
  const summary = await importInto(await startStandalone(), fileWith(sets.join("")));
  expect(summary).toContain("; verified 9 keys against the file");
});

it.each([
  ["a listpack", `${EXPIRY}\x10${text("victim")}${text("no listpack")}`],
  ["a node of a list", `\x12${text("victim")}\x02\x02${text("no listpack")}\x01${text("plain")}`],
  ["a score", `\x05${text("victim")}\x01${text("member")}${"\xff".repeat(8)}`],
  ["a compressed string", `\0${text("victim")}\xc3\x02\x20\xff\xff`],
  ["a stream", `\x0f${text("victim")}\x01${text("short ID")}${text("entries")}\x01\x01\x01\x00`],
])("a key with damage in %s is named, and skipped on request", async (_, part) => {
  const [path, node] = [fileWith(part), await startStandalone()];
  await expect(importInto(node, path)).rejects.toThrow(
    /the key "victim" cannot be read: .*\. To import the other keys, add --skip-unreadable/,
  );
  expect(await node.client.keys("*")).toEqual([]);
  expect((await importInto(node, path, "--skip-unreadable")).endsWith(SKIPPED)).toBe(true);
  expect((await node.client.keys("*")).sort()).toEqual(["after", "before"]);
  expect(Number(await node.client.pttl("after"))).toBe(-1);
});

it("a key whose end is unknown cannot be skipped", async () => {
  const [path, node] = [fileWith(`\x63${text("victim")}`), await startStandalone()];
  await expect(importInto(node, path, "--skip-unreadable")).rejects.toThrow(
    /the key "victim" cannot be read: .*Its end is unknown/,
  );
});

it("the digests of a file still verify the other keys, and a wrong checksum is reported", async () => {
  const [source, path] = [await startStandalone(), join(temporaryFolder(), "dump.rdb")];
  await runLines(source, "ZADD victim 1 member", "SET other value-1");
  await exportFrom(source, path);
  const damaged = readFileSync(path, "latin1").replace("\0\0\0\0\0\0\xf0\x3f", "\xff".repeat(8));
  writeFileSync(path, damaged, "latin1");
  expect(await importInto(await startStandalone(), path, "--skip-unreadable")).toContain(
    `; verified 1 key${SKIPPED}; the file's checksum is wrong`,
  );
  writeFileSync(path, damaged.replace("value-1", "value-2"), "latin1");
  await expect(importInto(await startStandalone(), path, "--skip-unreadable")).rejects.toThrow(
    '1 key differs: "other" (different)',
  );
});
