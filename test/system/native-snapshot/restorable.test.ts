// Tests that a verified snapshot can be imported, and what an import does with keys that it cannot read.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { afterEach, describe, expect, it, vi } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { STATE_AT } from "../../../src/base/layouts/merge-states.ts";
import { decodeWrite, view } from "../../../src/link/frame.ts";
import { writeOf } from "../../../src/native-snapshot/collection-slices.ts";
import { CommandRunner } from "../../../src/native-snapshot/commands/command-runner.ts";
import { words } from "../../../src/native-snapshot/commands/command-words.ts";
import { RecordTranslator } from "../../../src/native-snapshot/commands/record-commands.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { Database } from "../../../src/store/database.ts";
import { splitFrames } from "../../../src/store/replication/state-frames.ts";
import { TablePages } from "../../../src/store/replication/table-pages.ts";
import { breadth } from "../../breadth.ts";
import { allCommands } from "../../unit/digest/values.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { HOST, logOf, runSnapshot } from "../migration/servers.ts";
import { editingCommands, editingFrames, editSnapshot } from "../moves/file-edits.ts";
import {
  ask,
  exported,
  fileOf,
  importTo,
  PLAIN,
  piecesOf,
  range,
  readFile,
  startNode,
  startRing,
} from "./import-rig.ts";
import { withoutMarks } from "./unmarked-stream.ts";

const LONG = range(1200).map((i) => `${i}`.padEnd(1000, "."));
const run = async (node: Node, ...lines: string[]) => {
  for (const line of lines) await ask(node, ...line.split(" "));
  return node;
};

async function startSmallRing(): Promise<Node> {
  const node = (await startRing(places(2))).node(0);
  await until(() => ask(node, "MDIGEST", "k").then(Boolean, () => false));
  return node;
}

/** Changes the frames of small keys at the sender. */
function sendFrames(change: (frame: Uint8Array, key: string) => Uint8Array[]): void {
  const { readStep } = TablePages.prototype;
  vi.spyOn(TablePages.prototype, "readStep").mockImplementation(function (
    this: TablePages,
    ...args
  ) {
    const page = readStep.apply(this, args);
    const parts = page.parts.flatMap(splitFrames).flatMap((frame) => {
      const write = writeOf(frame);
      return write === undefined ? [frame] : change(frame, latin1(write.key));
    });
    return { ...page, parts };
  });
}

async function expectDiscarded(node: Node, message: string | RegExp): Promise<void> {
  const path = join(temporaryFolder(), "backup");
  const exporting = runSnapshot("export", path, "--node", `${HOST}:${node.address.port}`, ...PLAIN);
  await expect(exporting).rejects.toThrow(message);
  expect(existsSync(path)).toBe(false);
}

afterEach(() => vi.restoreAllMocks());

/** A ring of release 0.8.0 wrote this file while a client renamed five large keys and renamed them back. */
const RENAMED = join(
  import.meta.dirname,
  "../../fixtures/released/23ea5052-renamed-keys.snapshot.br",
);
const TARGETS = {
  standalone: () => startNode(),
  ring: startSmallRing,
  strict: () => startNode({ strict: "all" }),
};

it.each(Object.entries(TARGETS).slice(0, breadth(2, 3)))(
  "the file that 0.8.0 wrote during RENAME imports whole into a %s node",
  async (_, start) => {
    const [path, node] = [join(temporaryFolder(), "renamed.snapshot"), await start()];
    writeFileSync(path, brotliDecompressSync(readFileSync(RENAMED)));
    expect(await importTo(node, path)).toMatch(/; verified 6 keys; repaired 5 keys \("\{k\}/);
    const item = (i: number) => `${i}`.padEnd(400, "-");
    const items = range(2500).map(item);
    expect(await ask(node, "LRANGE", "{k}list", 0, -1)).toEqual(items);
    expect(await ask(node, "ZRANGE", "{k}zset", 0, -1)).toEqual(items);
    expect(await ask(node, "HMGET", "{k}hash", item(0), item(1), item(2499))).toEqual([
      null,
      "11",
      "2499",
    ]);
    expect(await ask(node, "PEXPIRETIME", "{k}set")).toBe(9e12);
    expect(await ask(node, "XPENDING", "{k}stream", "g", "-", "+", 9)).toHaveLength(3);
  },
);

describe("an export", () => {
  it("fails for a merge state that has the right digest, but that a kernel refuses", async () => {
    const node = await run(await startSmallRing(), "SADD victim a b", "SET other 1");
    sendFrames((frame, key) => {
      if (key === "victim") view(decodeWrite(frame).value).setUint16(STATE_AT.reserved, 1);
      return [frame];
    });
    await expectDiscarded(node, /^VERIFICATION_FAILED: the file could not be imported.*"victim"/);
  });

  it("says that the keys are not counted if the user may not run INFO", async () => {
    const node = await run(await startNode(), "SET key 1", "ACL SETUSER default -info");
    const path = join(temporaryFolder(), "backup");
    expect(
      await runSnapshot("export", path, "--node", `${HOST}:${node.address.port}`, ...PLAIN),
    ).toContain("; verified 1 key; the number of keys is not verified: the node has refused");
  });

  it("fails for a command that no snapshot has", async () => {
    const node = await run(await startNode({ entropyFormat: "commands" }), "SET victim 1");
    const { translate } = RecordTranslator.prototype;
    vi.spyOn(RecordTranslator.prototype, "translate").mockImplementation(function* (
      this: RecordTranslator,
      frame,
    ) {
      for (const one of translate.call(this, frame))
        yield { ...one, commands: [...one.commands, words(["GET", "stray"])] };
    });
    await expectDiscarded(node, 'the command "GET" for the key "stray" is invalid');
  });

  it.each(["records", "commands"] as const)(
    "of %s fails if both the data and the digests lack a key",
    async (entropyFormat) => {
      const node = await run(await startNode({ entropyFormat }), "SET victim 1", "SET other 1");
      sendFrames((frame, key) => (key === "victim" ? [] : [frame]));
      const { walk } = Database.prototype;
      vi.spyOn(Database.prototype, "walk").mockImplementation(function (this: Database, cursor) {
        const { entries, next } = walk.call(this, cursor);
        return { entries: entries.filter((entry) => this.keyText(entry) !== "victim"), next };
      });
      await expectDiscarded(node, "the file has 1 key in database 0, but the node has 2");
    },
  );
});

describe("a key that cannot be read", () => {
  const withByte = (at: (frame: string) => number, byte: string) => (frame: string) =>
    frame.slice(0, at(frame)) + byte + frame.slice(at(frame) + 1);
  const valueAt = 28 + "victim".length;
  const DAMAGES = {
    "an invalid merge state": [
      startSmallRing,
      ["SADD", "victim", "a"],
      editingFrames(
        "victim",
        withByte(() => valueAt + STATE_AT.reserved, "\x01"),
      ),
    ],
    "an invalid element of a stream": [
      startNode,
      ["XADD", "victim", "1-1", "f", "v"],
      editingFrames(
        "victim",
        withByte((frame) => frame.length - 2, "\x09"),
      ),
    ],
    "a missing frame": [
      startNode,
      ["RPUSH", "victim", ...LONG],
      editingFrames("victim", (frame, at) => (at === 1 ? "" : frame)),
    ],
    "a missing command": [
      () => startNode({ entropyFormat: "commands" }),
      ["RPUSH", "victim", ...LONG],
      editingCommands("victim", (command, at) => (at === 1 ? [] : command)),
    ],
  } as const;

  it.each(Object.entries(DAMAGES))(
    "is named, and skipped on request: %s",
    async (_, [start, command, damage]) => {
      const [source, target] = [await start(), await run(await startNode(), "SET victim kept")];
      await ask(source, ...command);
      await ask(source, "RPUSH", "intact", ...LONG);
      const path = await exported(await run(source, "SET other 1"));
      editSnapshot(path, damage);
      await expect(importTo(target, path)).rejects.toThrow(
        /the key "victim" of database 0 .*; nothing was imported\. To import the other keys, add --skip-unreadable/,
      );
      expect(await ask(target, "DBSIZE")).toBe(1);
      expect(await importTo(target, path, "--skip-unreadable")).toMatch(
        /; verified 2 keys; the import is INCOMPLETE: skipped 1 unreadable key \("victim"\)$/,
      );
      expect(await ask(target, "MGET", "victim", "other")).toEqual(["kept", "1"]);
      expect(await ask(target, "LRANGE", "intact", 0, -1)).toEqual(LONG);
    },
  );
});

it.each([
  ["native", "value-1", "valud-1", '1 unreadable key ("victim")'],
  ["commands", "value-1", "valud-1", '1 unreadable key ("victim")'],
  ["native", "victim", "wictim", '2 unreadable keys ("victim", "wictim")'],
] as const)(
  "a key that fails its digest is never written, and skipped on request: %s, %s",
  async (format, intact, damaged, skipped) => {
    const source = await startNode(format === "commands" ? { entropyFormat: format } : {});
    const target = await run(await startNode(), "SET victim kept");
    const path = await exported(await run(source, "SET victim value-1", "SET other 1"));
    editSnapshot(path, (contents) => contents.replace(intact, damaged));
    await expect(importTo(target, path)).rejects.toThrow(
      /1 key differs: "victim".*Nothing was imported\. To import the other keys, add --skip-unreadable/,
    );
    expect(await ask(target, "MGET", "victim", "other")).toEqual(["kept", null]);
    expect(await importTo(target, path, "--skip-unreadable")).toContain(
      `; verified 1 key; the import is INCOMPLETE: skipped ${skipped}`,
    );
    expect(await ask(target, "MGET", "victim", "other", "wictim")).toEqual(["kept", "1", null]);
  },
);

it("a command snapshot restores released entries without an owner, in their order", async () => {
  const source = await run(
    await startNode({ entropyFormat: "commands" }),
    ...range(4).map((i) => `XADD jobs ${i + 1}-0 f v`),
    ...["XGROUP CREATE jobs g 0", "XREADGROUP GROUP g a STREAMS jobs >"],
    ...[
      "XNACK jobs g FAIL IDS 1 3-0",
      "XNACK jobs g SILENT IDS 1 1-0",
      "XNACK jobs g FATAL IDS 1 2-0",
    ],
  );
  const target = await startNode();
  expect(await importTo(target, await exported(source))).toMatch(/; verified 1 key$/);
  const stateOf = async (node: Node) => [
    await ask(node, "XPENDING", "jobs", "g"),
    ((await ask(node, "XINFO", "CONSUMERS", "jobs", "g")) as unknown[]).length,
    await ask(node, "XPENDING", "jobs", "g", "-", "3-0", 9),
    String(await ask(node, ..."XREADGROUP GROUP g b CLAIM 999999 STREAMS jobs >".split(" "))).match(
      /\d-0/g,
    ),
  ];
  expect(await stateOf(target)).toEqual(await stateOf(source));
});

describe("a file without digests", () => {
  const AGAINST_FILE = "against the file; the file has no digests";

  async function unmarked(source: Node): Promise<string> {
    const path = await exported(source);
    editSnapshot(path, (contents) => contents.replace(/^#RINGLET\+? .*\r\n/gm, ""));
    return fileOf(
      ...(await readFile(path, async (stream) => piecesOf(await withoutMarks(stream)))),
    );
  }

  it.each([
    ["plain records", () => startNode()],
    ["merge states", startSmallRing],
    ["commands", () => startNode({ entropyFormat: "commands" })],
  ])("of %s is read back, with all types", async (_, start) => {
    const source = await start();
    for (const command of allCommands()) await source.execute(command);
    await ask(source, "RPUSH", "long", ...LONG);
    await ask(source, "BF.INSERT", "filter", "CAPACITY", 400_000, "ITEMS", ...range(2000));
    const keys = await ask(source, "DBSIZE");
    const summary = await importTo(await startNode(), await unmarked(source));
    expect(summary).toContain(`; verified ${keys} keys ${AGAINST_FILE}`);
  });

  it("has no digest for a key whose commands are apart, or claim a deleted entry", async () => {
    const commands = logOf(
      ...["RPUSH list a", "SET text 1", "RPUSH list b"],
      ...["XADD jobs 2-0 f v", "XSETID jobs 2-0", "XGROUP CREATE jobs g 2-0"],
      "XCLAIM jobs g c 0 1-0 TIME 1 RETRYCOUNT 1 JUSTID FORCE",
    );
    expect(await importTo(await startNode(), await fileOf([Buffer.from(commands)]))).toContain(
      "; verified 1 key against the file, 2 not verified (2 without a digest)",
    );
  });

  it("of appended commands fails with the name of a key that the node has stored wrongly", async () => {
    const path = join(temporaryFolder(), "appendonly.aof");
    writeFileSync(path, logOf("SET victim 1 PXAT 9000000000000", "RPUSH list a", "INCR victim"));
    expect(await importTo(await startNode(), path)).toContain(`; verified 2 keys ${AGAINST_FILE}`);
    const { send } = CommandRunner.prototype;
    vi.spyOn(CommandRunner.prototype, "send").mockImplementation(function (
      this: CommandRunner,
      command,
      ...rest
    ) {
      if (String(Buffer.from(command[0] as Uint8Array)) !== "PEXPIREAT")
        send.call(this, command, ...rest);
    });
    await expect(importTo(await startNode(), path)).rejects.toThrow('"victim" (different)');
  });
});
