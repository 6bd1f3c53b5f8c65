/** Breaks the code of each sender. The backup must fail, and must leave the earlier file as it was. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { PartWriter } from "../../../src/backup/rdb/part-writer.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { Spool } from "../../../src/backup/save/spool.ts";
import { Additions } from "../../../src/native-snapshot/commands/key-commands.ts";
import { RecordTranslator } from "../../../src/native-snapshot/commands/record-commands.ts";
import { LargeValue } from "../../../src/native-snapshot/large-value.ts";
import { FrozenParts } from "../../../src/store/replication/frozen-parts.ts";
import { TablePages } from "../../../src/store/replication/table-pages.ts";
import { breadth } from "../../breadth.ts";
import { askOnce, type Command, connected } from "./connection.ts";
import { type Deployment, type Mode, PLAIN } from "./deployment.ts";
import { edited, replace, textOf } from "./faults.ts";
import { Pool } from "./pool.ts";
import { adding, LATER, noise, range } from "./samples.ts";
import { downloadTo, ringlet } from "./ways.ts";

const KEYS: readonly Command[] = [
  ["SET", "lease", "value-a", "PXAT", LATER],
  ["HSET", "session", "victim", "a", "token", "b"],
  ["HPEXPIREAT", "session", LATER, "FIELDS", 1, "token"],
  ["XADD", "events", "1-1", "f", "entry-a"],
  ...adding(
    "list",
    "long",
    range(1100).map((at) => noise(1000, at)),
  ),
];

/** Each fault has the key that the error must name, unless no name has reached the file. */
const FAULTS = {
  "changes a byte of a value": {
    key: "events",
    inject() {
      replace(RdbWriter, "parts", (parts, bytes, version) =>
        parts(edited(bytes, "entry-a", "entry-b"), version),
      );
      replace(RdbWriter, "dumped", () => false);
    },
  },
  "adds an expiry": {
    key: "session",
    inject() {
      replace(RdbWriter, "beginKey", (begin, database, key, expiry, value) =>
        begin(database, key, textOf(key) === "session" ? BigInt(LATER) : expiry, value),
      );
      replace(RdbWriter, "dumped", () => false);
    },
  },
  "skips a key that it has read": {
    inject: () =>
      replace(
        RdbWriter,
        "dumped",
        (dumped, database, key, ...rest) =>
          textOf(key) === "lease" || dumped(database, key, ...rest),
      ),
  },
  "drops a part of a long value": {
    inject() {
      let parts = 0;
      replace(PartWriter, "add", (add, ...args) => parts++ !== 1 && add(...args));
    },
  },
  "loses a batch of keys": { inject: () => replace(Spool, "addRun", () => {}) },
  "loses a single key": {
    inject: () =>
      replace(Spool, "add", (add, record) => textOf(record.key) === "events" || add(record)),
  },
  "skips the keys of a page": {
    key: "lease",
    inject: () =>
      replace(TablePages, "readStep", (read, ...args) => ({ ...read(...args), parts: [] })),
  },
  "skips a part before it counts them": {
    key: "long",
    inject: () =>
      replace(FrozenParts, "parts", function* (parts) {
        let at = 0;
        for (const part of parts()) if (at++ !== 1) yield part;
      }),
  },
  "skips a part after it has counted them": {
    key: "long",
    inject: () =>
      replace(LargeValue, "frames", async function* (frames) {
        let at = 0;
        for await (const frame of frames()) if (at++ !== 1) yield frame;
      }),
  },
  "drops an element from a command": {
    key: "session",
    inject: () =>
      replace(
        Additions,
        "add",
        (add, element, ...rest) => textOf(element) === "victim" || add(element, ...rest),
      ),
  },
  "drops the command for a field's expiry": {
    key: "session",
    inject: () =>
      replace(RecordTranslator, "translate", function* (translate, frame) {
        for (const record of translate(frame)) {
          const isKept = ([name]: Uint8Array[]) => textOf(name!) !== "HPEXPIREAT";
          yield { ...record, commands: record.commands.filter(isKept) };
        }
      }),
  },
} satisfies Record<string, { key?: string; inject(): void }>;

type FaultName = keyof typeof FAULTS;

interface Sender {
  readonly name: string;
  readonly mode: Mode;
  readonly format?: string;
  readonly faults: readonly FaultName[];
  write(source: Deployment, file: string, context: TestContext): Promise<unknown>;
}

const exportRdb: Sender["write"] = ({ address }, file) =>
  ringlet("snapshot", "export", file, "--node", address);
const exportSnapshot: Sender["write"] = ({ address }, file) =>
  ringlet("snapshot", "export", "--file", file, "--node", address, ...PLAIN);
const save: Sender["write"] = (source) => askOnce(source, "SAVE");

const OF_WRITER = ["changes a byte of a value", "adds an expiry"] as const;
const OF_EXPORT = [
  ...OF_WRITER,
  "skips a key that it has read",
  "drops a part of a long value",
] as const;
const OF_SPOOL = [...OF_WRITER, "loses a batch of keys", "loses a single key"] as const;
const OF_TABLE = [
  "skips the keys of a page",
  "skips a part before it counts them",
  "skips a part after it has counted them",
] as const;
const OF_COMMANDS = [
  ...OF_TABLE,
  "drops an element from a command",
  "drops the command for a field's expiry",
] as const;

/** A ring saves as it exports, and other modes copy their table. */
const sendersOf = (mode: Mode): Sender[] => [
  { name: "snapshot export to an RDB file", mode, faults: OF_EXPORT, write: exportRdb },
  { name: "SAVE", mode, faults: mode === "ring" ? OF_EXPORT : OF_SPOOL, write: save },
  { name: "redis-cli --rdb", mode, faults: OF_WRITER.slice(0, 1), write: downloadTo },
  { name: "a native snapshot", mode, faults: OF_TABLE, write: exportSnapshot },
  {
    name: "a command snapshot",
    mode,
    format: "commands",
    faults: OF_COMMANDS,
    write: exportSnapshot,
  },
];

const pool = new Pool();
afterAll(() => pool.stop());

async function filled(context: TestContext, mode: Mode, format = "records"): Promise<Deployment> {
  const source = await pool.get(context, mode, { flags: ["--entropy-format", format] });
  if ((await askOnce(source, "EXISTS", "long")) === "0") {
    await connected(source, (connection) => connection.askAll(KEYS));
  }
  return source;
}

const MODES = breadth<Mode[]>(["standalone"], ["standalone", "strict", "ring"]);

describe.for(MODES.flatMap(sendersOf))("$name of $mode", ({ mode, format, faults, write }) => {
  it.for(faults)("fails if it %s", async (name, context) => {
    const source = await filled(context, mode, format);
    const file = join(write === save ? source.directory : source.folder, "dump.rdb");
    const path = write === exportSnapshot ? `${file}.snapshot` : file;
    await write(source, path, context);
    const earlier = readFileSync(path);
    const { inject, key } = FAULTS[name] as { key?: string; inject(): void };
    inject();
    const failure = await write(source, path, context).then(
      (result) => expect.fail(`the backup has succeeded: ${result}`),
      (error: Error) => error.message,
    );
    // The reply of SAVE refers to the log, and a download only breaks off.
    if (key !== undefined) expect(failure + source.log).toMatch(new RegExp(`"${key}\\\\?"`));
    // redis-cli empties its file before it has received anything.
    if (write !== downloadTo) expect(readFileSync(path).equals(earlier)).toBe(true);
  });
});

it.for(MODES)("an RDB import into %s fails if it drops an element", async (mode, context) => {
  const source = await filled(context, "standalone");
  const file = join(source.folder, "import.rdb");
  await exportRdb(source, file, context);
  const target = await pool.get(context, mode);
  FAULTS["drops an element from a command"].inject();
  await expect(ringlet("snapshot", "import", file, "--node", target.address)).rejects.toThrow(
    '"session"',
  );
});
