// Compares rdb.wasm with the host's reader, on valid and on damaged files.
import { expect, it } from "vitest";
import { readLoggedCommands } from "../../../src/backup/aof/logged-commands.ts";
import { commandsOf } from "../../../src/backup/rdb/commands-of.ts";
import { KeyReader, type KeyReaderOptions } from "../../../src/backup/rdb/key-reader.ts";
import { lookThrough } from "../../../src/backup/rdb/look-through.ts";
import { Scale } from "../../../src/backup/scale.ts";
import { keySlot } from "../../../src/base/key-slot.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import { DeferredExpiry } from "../../../src/migration/replication/deferred-expiry.ts";
import { type Command, nameOf } from "../../../src/native-snapshot/commands/read-commands.ts";
import { Crc64 } from "../../../src/rdb/crc64.ts";
import { RdbError } from "../../../src/rdb/rdb-error.ts";
import { RdbInput } from "../../../src/rdb/rdb-input.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";
import { loadKernelOf } from "../../../src/runtime/node/wasm/kernel.ts";
import { loadRdbModule } from "../../../src/runtime/node/wasm/rdb.ts";
import { breadth } from "../../breadth.ts";
import { damaged, fileOf, generatedFile, NOW } from "./generated-files.ts";

const module = loadRdbModule();
const check = (bytes: Uint8Array) =>
  lookThrough({ file: fileOf(bytes), now: NOW, module }, { count() {}, note() {} });

/** Returns the words that each key gets after its last DEL or SET, or the error of the file. */
function resultOf(bytes: Uint8Array, options: Partial<KeyReaderOptions> = {}) {
  const file = fileOf(bytes);
  const reader = new KeyReader(file, { module, now: NOW, ...options });
  const keys = new Map<string, string[]>();
  const inRuns = new Set<string>();
  const apply = (database: number, command: Command) => {
    const [name, key, ...rest] = command.map((word) => latin1(word)) as [string, string];
    const id = `${database} ${key}`;
    if (name === "DEL" || name === "SET") keys.set(id, []);
    const words = keys.get(id)!;
    if (words[0] !== name && name !== "DEL") words.push(name);
    for (const [at, word] of rest.entries()) {
      // The same score can be written in several ways.
      const isScore = name === "ZADD" && at % 2 === 0 && !word.endsWith("inf");
      words.push(isScore ? `${Number(word)} ${1 / Number(word)}` : word);
    }
    return key;
  };
  try {
    for (const part of reader.parts()) {
      if (part.is === "keys") {
        const commands = [...readLoggedCommands(RdbInput.of(part.requests))];
        expect(commands).toHaveLength(part.commands);
        for (const { command } of commands) inRuns.add(apply(part.database, command));
      } else if (part.is === "key") {
        const shift = options.shift as DeferredExpiry | undefined;
        for (const command of commandsOf(file, reader.input, part, NOW)) {
          apply(part.database, shift?.defer(nameOf(command), command) ?? command);
        }
      }
    }
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    return { text: `${error.code} ${error.message}`, inRuns };
  }
  return { text: JSON.stringify([...keys]), inRuns, keys };
}

function expectSame(bytes: Uint8Array, options: Partial<KeyReaderOptions> = {}) {
  const result = resultOf(bytes, options);
  const { text } = resultOf(bytes, { ...options, yieldsEachKey: true });
  // A difference in megabytes of text would take long to print.
  if (result.text !== text) expect(result.text.slice(0, 5000)).toBe(text.slice(0, 5000));
  expect(result.text === text).toBe(true);
  return result;
}

it("reads every encoding as the host does, and counts the keys", async () => {
  for (let round = 0; round < breadth(3, 100); round++) {
    const bytes = generatedFile(300, [0, 1, 2, 3, 5, 9, 40]);
    const { keys, inRuns } = expectSame(bytes);
    expect(inRuns.size).toBeGreaterThan(100);
    const filled = [...keys!.values()].filter(([name]) => name && name !== "PEXPIREAT");
    const { contents } = await check(bytes);
    expect([contents.keys, contents.expired]).toEqual([filled.length, 300 - filled.length]);
  }
});

it("continues a collection over several commands, runs and windows", () => {
  for (let round = 0; round < breadth(1, 20); round++) {
    expect(expectSame(generatedFile(30, [499, 1000, 2500])).inRuns.size).toBeGreaterThan(10);
  }
});

it("leaves a key to the host when a late element is too long", () => {
  const output = new RdbOutput().raw(Buffer.from("REDIS0011"));
  output.u8(TYPE.list).string(Buffer.from("list")).length(3);
  for (const length of [2 ** 19, 2 ** 20, 2 ** 20 + 1])
    output.length(length).raw(new Uint8Array(length));
  output.u8(TYPE.string).string(Buffer.from("after")).string(Buffer.from("value"));
  const { keys, inRuns } = expectSame(output.u8(255).u64(0n).done());
  expect(keys!.get("0 list")).toHaveLength(4);
  expect([...inRuns]).toEqual(["list", "after"]);
});

it("gives the same result or error as the host for damaged files", () => {
  let errors = 0;
  const rounds = breadth(250, 20_000);
  for (let round = 0; round < rounds; round++) {
    if (expectSame(damaged(generatedFile(3, [1, 2, 4]))).keys === undefined) errors++;
  }
  expect(errors).toBeGreaterThan(rounds / 10);
});

it.each([
  ["a length of 2^32 + 1", [0x81, 0, 0, 0, 1, 0, 0, 0, 1, 0x61]],
  ["compressed data that is shorter than its length", [0xc3, 2, 2, 0, 0x61]],
])("refuses a string with %s", (_, value) => {
  const output = new RdbOutput().raw(Buffer.from("REDIS0011"));
  output.u8(TYPE.string).string(Buffer.from("key")).raw(Uint8Array.from(value));
  expect(expectSame(output.u8(255).u64(0n).done()).text).toMatch(/^RDB_BROKEN/);
});

it.each([0xffff_fff0, 0xffff_fffa, 0xffff_ffff])(
  "refuses a listpack item whose length of %i bytes wraps around the address space",
  (length) => {
    const pack = Buffer.from([15, 0, 0, 0, 1, 0, 0xf0, 0, 0, 0, 0, 1, 1, 1, 0xff]);
    pack.writeUInt32LE(length, 7);
    const output = new RdbOutput().raw(Buffer.from("REDIS0011"));
    output.u8(TYPE.setListpack).string(Buffer.from("set")).length(pack.length).raw(pack);
    expect(expectSame(output.u8(255).u64(0n).done()).text).toMatch(/^RDB_BROKEN/);
  },
);

it.each([
  ["Redis 7", 16_378, [0, 0xff, 0xff]],
  ["Valkey 9.1", 16_378, [0x7f, 0xff]],
  ["Redis 7", 2_097_146, [0, 0xff, 0xff, 0xff]],
  ["Valkey 9.1", 2_097_146, [0x7f, 0xff, 0xff]],
])("reads a listpack of %s with an item of %i bytes", (_, length, backLength) => {
  const pack = Buffer.concat([
    Buffer.from([0, 0, 0, 0, 2, 0, 0xf0, 0, 0, 0, 0]),
    Buffer.alloc(length, "x"),
    Buffer.from([...backLength, 7, 1, 0xff]),
  ]);
  pack.writeUInt32LE(pack.length);
  pack.writeUInt32LE(length, 7);
  const output = new RdbOutput().raw(Buffer.from("REDIS0011"));
  output.u8(TYPE.setListpack).string(Buffer.from("set")).length(pack.length).raw(pack);
  const { keys, inRuns } = expectSame(output.u8(255).u64(0n).done());
  expect(keys?.get("0 set")?.map((word) => word.length)).toEqual(["SADD".length, length, 1]);
  expect(inRuns.has("set")).toBe(length < 2 ** 20);
});

it("shifts expiry times, and leaves far ones and the keys of other slots to the host", () => {
  const bytes = generatedFile(300, [1, 3]);
  const slots = Uint8Array.from({ length: 16_384 }, (_, slot) => slot % 2);
  const shift = new DeferredExpiry();
  const { inRuns } = expectSame(bytes, { shift, slots });
  const plain = resultOf(bytes);
  const far = [...plain.keys!]
    .filter(
      ([, words]) => /^(PXAT|PEXPIREAT)$/.test(words.at(-2)!) && +words.at(-1)! >= shift.belowMs,
    )
    .map(([id]) => id.replace(/^\d+ /, ""));
  const wanted = [...plain.inRuns].filter(
    (key) => keySlot(Buffer.from(key)) % 2 === 1 && !far.includes(key),
  );
  expect([...inRuns]).toEqual(wanted);
});

it("verifies the checksum", async () => {
  const bytes = generatedFile(200, [1, 200]);
  const sum = new Crc64().add(bytes, 0, bytes.length - 8).value;
  const view = new DataView(bytes.buffer);
  view.setBigUint64(bytes.length - 8, sum, true);
  await check(bytes);
  view.setBigUint64(bytes.length - 8, sum ^ (1n << 63n), true);
  await expect(check(bytes)).rejects.toThrow("its checksum is wrong");
});

it.each([TYPE.string, TYPE.list, TYPE.set, TYPE.hash, TYPE.zset])(
  "the memory bound of keys of type %i is at least what they take",
  async (type) => {
    const scale = new Scale(false, NOW, loadKernelOf);
    let round = 0;
    const steps = Array.from({ length: breadth(0, 150) }, (_, step) => 4 + 7 * step);
    for (const length of [
      3,
      9,
      60,
      130,
      250,
      340,
      481,
      1100,
      4096,
      9000,
      33_000,
      270_000,
      ...steps,
    ]) {
      for (const count of type === TYPE.string ? [1] : [1, 3, 17, 130, 700]) {
        if (count * length > 300_000) continue;
        const output = new RdbOutput().raw(Buffer.from("REDIS0011"));
        round++;
        const write = (index: number) =>
          output.length(length).raw(Buffer.from(index.toString(36).padEnd(length, "_")));
        for (let key = 0; key < Math.min(500, 60_000 / (count * length)); key++) {
          output.u8(252).u64(BigInt(2 * NOW));
          output.u8(type).string(Buffer.from(`${round}:${key}`));
          if (type !== TYPE.string) output.length(count);
          for (let index = 0; index < count; index++) {
            write(index);
            if (type === TYPE.hash) write(index);
            if (type === TYPE.zset) output.f64(Math.random());
          }
        }
        const { file, contents } = await check(output.u8(255).u64(0n).done());
        for (const part of new KeyReader(file, { module, now: NOW }).parts()) {
          if (part.is === "keys") scale.feed(0, part.requests);
        }
        const bytes = scale.finishKey();
        expect(bytes).toBeGreaterThan(length);

        expect(bytes, `${count} × ${length}`).toBeLessThan(contents.bounds.plainBytes);
      }
    }
  },
);
