// Tests the import of RDB files without digests, and of those with a value that cannot be read.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { relayTo, replacingOnce } from "../migration/relay.ts";
import { exportFrom, importInto, runLines, startStandalone } from "../migration/servers.ts";
import { editRdb } from "../moves/file-edits.ts";

const text = (value: string) => String.fromCharCode(value.length) + value;
const EXPIRY = "\xfc\x00\x00\x00\x00\x00\x08\x00\x00";
const SKIPPED = '; the import is INCOMPLETE: skipped 1 unreadable key ("victim")';

const edit = (path: string, change: (contents: string) => string) =>
  writeFileSync(path, change(readFileSync(path, "latin1")), "latin1");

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

it.each([
  ["an unknown type", (all: string) => all.replace("\0\x06victim", "\x63\x06victim")],
  ["a cut", (all: string) => all.slice(0, all.indexOf("lost") + 2)],
])("the keys before %s are restored on request", async (_, damage) => {
  const [path, node] = [fileWith(`\0${text("victim")}${text("lost")}`), await startStandalone()];
  edit(path, damage);
  await expect(importInto(node, path)).rejects.toThrow(/"victim".*add --skip-unreadable/);
  expect(await node.client.keys("*")).toEqual([]);
  expect(await importInto(node, path, "--skip-unreadable")).toMatch(
    /INCOMPLETE: the file is truncated or damaged at byte 25 of .*the key "victim" cannot be read/,
  );
  expect(await node.client.keys("*")).toEqual(["before"]);
});

it.each([
  ["It has no key that can be restored", (all: string) => all.slice(0, 20)],
  ["append-only file cannot be skipped", (all: string) => `${all}*1\r\n$4\r\nPING\r\n`],
])("the flag is not advised if it would fail: %s", async (reason, damage) => {
  const [path, node] = [fileWith(`\x10${text("victim")}${text("bad")}`), await startStandalone()];
  edit(path, damage);
  const error = String(await importInto(node, path).catch((error) => error));
  expect(error).toContain("cannot be read");
  expect(error).not.toContain("--skip-unreadable");
  await expect(importInto(node, path, "--skip-unreadable")).rejects.toThrow(reason);
});

it("a key that fails its digest is named, and its damaged value is never written", async () => {
  const [source, node] = [await startStandalone(), await startStandalone()];
  const path = join(temporaryFolder(), "dump.rdb");
  await runLines(source, "SET first value-1", "SELECT 1", "SET victim value-2", "SET last value-3");
  await exportFrom(source, path);
  const intact = readFileSync(path, "latin1");
  const restore = async (contents: string) => {
    writeFileSync(path, contents, "latin1");
    await runLines(node, "FLUSHALL", "SELECT 1", "SET victim own");
    const summary = await importInto(node, path, "--skip-unreadable");
    await node.client.select(1);
    return [summary, await node.client.get("victim"), (await node.client.keys("*")).sort()];
  };
  const result = (summary: RegExp, value: string) =>
    [expect.stringMatching(summary), value, ["last", "victim"]] as const;
  const flipped = intact.replace("value-2", "valud-2");
  const skipped =
    /verified 2 keys; .* INCOMPLETE: skipped 1 unreadable key \("victim" in database 1/;
  expect(await restore(intact)).toEqual(result(/; verified 3 keys$/, "value-2"));
  expect(await restore(flipped)).toEqual(result(skipped, "own"));
  expect(await restore(flipped.slice(0, -1))).toEqual(result(skipped, "own"));
  expect(await restore(flipped.slice(0, -8) + "\0".repeat(8))).toEqual(result(skipped, "own"));
  expect(await restore(intact.replace("\x06victim", "\x06wictim"))).toEqual(
    result(/"wictim".*the file lacks 1 key \("victim"/, "own"),
  );
  expect(await restore(intact.slice(0, -1))).toEqual(
    result(/verified 3 keys; .* INCOMPLETE: the file is truncated in its checksum/, "value-2"),
  );
  // The reader loses its place after a damaged length, but the digests still show the intact keys.
  const [summary, value] = await restore(intact.replace("\x07value-2", "\x03value-2"));
  expect([summary, value]).toEqual([
    expect.stringMatching(/verified \d keys?; .* INCOMPLETE/),
    "own",
  ]);
  writeFileSync(path, flipped, "latin1");
  await expect(importInto(node, path)).rejects.toThrow("its checksum is wrong");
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
    /skipped 2 unreadable keys .*It has no key that can be restored/,
  );
});
