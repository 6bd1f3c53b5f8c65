/** An import must report a file that its sender has damaged, although all checksums are valid. */
import { join } from "node:path";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import { runHere } from "../helpers/run-in-process.ts";
import { type Command, connected } from "./connection.ts";
import { type Deployment, type Mode, PLAIN } from "./deployment.ts";
import { type Edit, editingCommands, editingFrames, editRdb, editSnapshot } from "./file-edits.ts";
import { Pool } from "./pool.ts";
import { adding, LATER, range } from "./samples.ts";
import { ringlet } from "./ways.ts";

const FIELD_EXPIRY = LATER + 1000;

/** Short values are not compressed, so that the edits find them. */
const KEYS: readonly Command[] = [
  ["SET", "text", "value-a"],
  ["SET", "lease", "held", "PXAT", LATER],
  ["SADD", "colours", "red", "green", "blue"],
  ["RPUSH", "queue", "job-1", "job-2"],
  ["ZADD", "scores", 1.5, "ada"],
  ["HSET", "session", "token", "secret"],
  ["HPEXPIREAT", "session", FIELD_EXPIRY, "FIELDS", 1, "token"],
  ["XADD", "events", "1-1", "f", "v"],
  ["XGROUP", "CREATE", "events", "readers", 0],
  ["XREADGROUP", "GROUP", "readers", "worker-a", "STREAMS", "events", ">"],
  ["JSON.SET", "document", "$", '{"name":"json-a"}'],
];

/** A set that travels in at least three parts. */
const LONG = adding(
  "set",
  "long",
  range(200).map((at) => String(at).padEnd(4000, ".")),
);

const replacing =
  (from: string, to: string): Edit =>
  (contents) =>
    contents.replaceAll(from, to);

const bytesOf = (values: BigInt64Array | Float64Array): string =>
  Buffer.from(values.buffer).toString("latin1");
/** The six bytes that all binary formats use of a time. */
const time = (ms: number): string => bytesOf(BigInt64Array.of(BigInt(ms))).slice(0, 6);
const score = (value: number): string => bytesOf(Float64Array.of(value));

/** The error must have the name of the key, or else `message`. */
type Damage = readonly [name: string, key: string, edit: Edit];

const IN_EVERY_FORMAT: readonly Damage[] = [
  ["a changed string", "text", replacing("value-a", "value-b")],
  ["a changed member", "colours", replacing("green", "greed")],
  ["a changed document", "document", replacing("json-a", "json-b")],
  ["another consumer", "events", replacing("worker-a", "worker-b")],
  ["a list in another order", "queue", (all) => all.replace(/job-(\d)/g, (_, n) => `job-${3 - n}`)],
];

const IN_BINARY_FORMATS: readonly Damage[] = [
  ["a changed expiry", "lease", (all) => all.replace(time(LATER), time(LATER + 1))],
  ["a changed score", "scores", replacing(score(1.5), score(2.5))],
];

const IN_RDB: readonly Damage[] = [
  ...IN_EVERY_FORMAT,
  ...IN_BINARY_FORMATS,
  ["a missing key", "text", replacing("\x00\x04text\x07value-a", "")],
  ["a missing element", "queue", replacing("\x02\x05job-1\x05job-2", "\x01\x05job-1")],
  ["a changed field expiry", "session", replacing(time(FIELD_EXPIRY), time(FIELD_EXPIRY + 1))],
];

const withoutPart = (isDropped: (at: number, count: number) => boolean): Edit =>
  editingFrames("long", (frame, at, count) => (count >= 3 && isDropped(at, count) ? "" : frame));

const IN_RECORDS: readonly Damage[] = [
  ...IN_EVERY_FORMAT,
  ...IN_BINARY_FORMATS,
  ["a missing key", "text", editingFrames("text", () => "")],
  ["a missing first part", "long", withoutPart((at) => at === 0)],
  ["a missing middle part", "long", withoutPart((at) => at === 1)],
  ["a missing last part", "long", withoutPart((at, count) => at === count - 1)],
  ["no part of a value", "long", withoutPart(() => true)],
];

const without = (key: string, name: string): Edit =>
  editingCommands(key, (words) => (words[0] === name ? [] : words));

const IN_COMMANDS: readonly Damage[] = [
  ...IN_EVERY_FORMAT,
  ["a changed expiry", "lease", replacing(String(LATER), String(LATER + 1))],
  ["a missing key", "text", editingCommands("text", () => [])],
  ["a missing part", "long", editingCommands("long", (words, at) => (at === 2 ? [] : words))],
  [
    "a missing element",
    "colours",
    editingCommands("colours", (words) => words.filter((word) => word !== "green")),
  ],
  ["a missing field expiry", "session", without("session", "HPEXPIREAT")],
  ["a missing pending entry", "events", without("events", "XCLAIM")],
];

const snapshotOf = async (source: Deployment, file: string) =>
  ringlet("snapshot", "export", "--node", source.address, "--file", file, ...PLAIN);

const FORMATS = [
  {
    name: "an RDB export",
    damages: IN_RDB,
    write: (source: Deployment, file: string) =>
      ringlet("snapshot", "export", file, "--node", source.address),
  },
  { name: "a native snapshot", damages: IN_RECORDS, write: snapshotOf },
  { name: "a command snapshot", damages: IN_COMMANDS, write: snapshotOf, format: "commands" },
];

const PAIRS = breadth<(readonly [Mode, Mode])[]>(
  [["standalone", "standalone"]],
  [
    ["standalone", "standalone"],
    ["standalone", "ring"],
    ["ring", "ring"],
    ["ring", "strict"],
    ["strict", "shards"],
    ["standalone", "proxy"],
  ],
);

const pool = new Pool();
afterAll(() => pool.stop());

describe.for(PAIRS)("from %s to %s", ([from, to]) => {
  describe.for(FORMATS)("the import of $name", ({ damages, write, format = "records" }) => {
    const isPossible = (key: unknown) => to !== "proxy" || key !== "document";

    async function importEdited(context: TestContext, key: string, edit: Edit) {
      const source = await pool.get(context, from, { flags: ["--entropy-format", format] });
      const target = await pool.get(context, to);
      await pool.release(true);
      const commands = [
        ...KEYS.filter(([, name]) => isPossible(name)),
        ...(key === "long" ? LONG : []),
      ];
      await connected(source, (connection) => connection.askAll(commands));
      const file = join(source.folder, "backup");
      await write(source, file);
      const isRdb = write !== snapshotOf;
      let isChanged = false;
      (isRdb ? editRdb : editSnapshot)(file, (contents) => {
        const edited = edit(contents);
        isChanged ||= edited !== contents;
        return edited;
      });
      const isThroughNode = isRdb || target.isDividedBySlot;
      const destination = isThroughNode
        ? ["--node", target.address]
        : ["--to", ...(await target.channels())];
      const flags = isRdb ? destination : [...destination, ...PLAIN];
      return { isChanged, ...(await runHere(["snapshot", "import", file, ...flags])) };
    }

    it("accepts the file if the edit changes nothing", async (context) => {
      const { code, stdout, stderr } = await importEdited(context, "long", (contents) => contents);
      expect(code, stderr).toBe(0);
      if (to !== "proxy") expect(stdout).toMatch(/verified 9 keys/);
    });

    it.for(damages.filter(([, key]) => isPossible(key)))(
      "reports %s",
      async ([, key, edit], context) => {
        const { isChanged, code, stdout, stderr } = await importEdited(context, key, edit);
        expect(isChanged, "the edit has changed the file").toBe(true);
        expect(code, stdout).toBe(1);
        expect(stderr).toContain(`"${key}"`);
      },
    );
  });
});
