// Compares the parts of an embedded call with the general code that they bypass.
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  EXECUTE_OPTIONS,
  readExecuteOptions,
  readOptions,
  readSetOptions,
  SET_OPTIONS,
} from "../../../src/client/call-options.ts";
import { CommandClient } from "../../../src/client/command-client.ts";
import { DirectReader, UNREAD } from "../../../src/client/direct-reader.ts";
import { MemoryClient } from "../../../src/client/memory-client.ts";
import { plainReply } from "../../../src/client/plain-reply.ts";
import { formatReply, REPLY_FORMATS } from "../../../src/client/reply-format.ts";
import { RequestBuffer } from "../../../src/client/request-buffer.ts";
import { ANY_NODE } from "../../../src/client/request-limits.ts";
import { Yielder } from "../../../src/client/yielder.ts";
import { concat } from "../../../src/codec/concat.ts";
import { writeRequest } from "../../../src/codec/request-writer.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loadClientCodec } from "../../../src/runtime/node/wasm/client-codec.ts";

const codec = loadClientCodec();
const encode = (text: string) => new TextEncoder().encode(text);
const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");

describe("the request buffer", () => {
  const argument = fc.oneof(
    fc.string({ maxLength: 120, size: "max" }),
    fc.string({ unit: "binary", maxLength: 60, size: "max" }),
    fc.double(),
    fc.uint8Array({ minLength: 1 }),
  );

  it("encodes commands as writeRequest() does", () => {
    const buffer = new RequestBuffer();
    const commands = fc.array(fc.array(argument, { minLength: 1 }), { minLength: 1 });
    const property = fc.property(commands, (all) => {
      buffer.clear();
      const requests = all.map((command) => buffer.write(command)!);
      const expected = all.map((command) => writeRequest(command));
      expect(requests.map(latin1)).toEqual(expected.map(latin1));
      expect(latin1(buffer.join(requests))).toBe(latin1(concat(expected)));
      expect(latin1(buffer.join(requests.slice(1)))).toBe(latin1(concat(expected.slice(1))));
    });
    fc.assert(property, { seed: 1, numRuns: 200 });
  });

  it.each(["a", "é"])("refuses what does not fit, and never truncates it: %s", (letter) => {
    const buffer = new RequestBuffer();
    const outcomes = new Set<boolean>();
    const full = 65_536 / encode(letter).length;
    for (let length = full - 80; length <= full; length++) {
      buffer.clear();
      const command = ["SET", letter.repeat(length), "k"];
      const request = buffer.write(command);
      outcomes.add(request === undefined);
      if (request !== undefined) expect(Buffer.compare(request, writeRequest(command))).toBe(0);
    }
    expect(outcomes.size).toBe(2);
  });

  it("does not send an abandoned command in place of one that has bypassed the buffer", () => {
    const buffer = new RequestBuffer();
    const first = buffer.write(["GET", "a"])!;
    buffer.write(["MULTI"]);
    const requests = [first, writeRequest(["SET", "b", ""]), buffer.write(["GET", "c"])!];
    expect(latin1(buffer.join(requests))).toBe(latin1(concat(requests)));
  });

  it("refuses a command that a getter of another command writes", () => {
    const buffer = new RequestBuffer();
    const get = () => String(buffer.write(["PING"]));
    const request = buffer.write(Object.defineProperty(["ECHO", ""], 1, { get }));
    expect(request).toEqual(writeRequest(["ECHO", "undefined"]));
  });
});

describe("the direct reader", () => {
  const texts = ["null", "12", '{"a":[1]}', "\ufeff1", "\ufeffname", "", "a\r\nb", "wörld 😀"];
  const bytes = fc.oneof(fc.constantFrom(...texts).map(encode), fc.uint8Array());
  const { reply } = fc.letrec<{ reply: RespValue }>((tie) => ({
    reply: fc.oneof(
      { maxDepth: 3 },
      bytes.map((held) => ({ type: "bulk", bytes: held })),
      fc.constantFrom("OK", "OKAY", "", "é").map((text) => ({ type: "simple", text })),
      fc.oneof(fc.integer(), fc.maxSafeInteger()).map((value) => ({ type: "integer", value })),
      fc.double().map((value) => ({ type: "double", value })),
      fc.constantFrom({ type: "null" }, { type: "error", text: "ERR no" }),
      fc.record({
        type: fc.constantFrom("array", "set"),
        items: fc.array(tie("reply"), { maxLength: 3 }),
      }),
      fc.record({
        type: fc.constant("map"),
        entries: fc.array(fc.tuple(tie("reply"), tie("reply")), { maxLength: 2 }),
      }),
    ) as fc.Arbitrary<RespValue>,
  }));

  it("returns what the codec returns, or leaves the reply to it", () => {
    const reader = new DirectReader();
    let readCount = 0;
    const property = fc.property(reply, fc.constantFrom(...REPLY_FORMATS), (value, format) => {
      const written = codec.writeReply(value, 3);
      for (let end = 0; end < written.length; end++) {
        if (reader.read(written.subarray(0, end), 0, format) !== UNREAD) return false;
      }
      const expected = () =>
        formatReply(plainReply(codec.parseReplies(written).values[0]!), format);
      const input = Buffer.from(written);
      const read = reader.read(input, 0, format);
      if (read === UNREAD) return true;
      readCount++;
      input.fill(0);
      expect([read, reader.end]).toEqual([expected(), written.length]);
      return true;
    });
    fc.assert(property, { seed: 1, numRuns: 1000 });
    expect(readCount).toBeGreaterThan(400);
  });

  it("decodes the strings of long replies as it decodes each string alone", () => {
    const piece = fc.constantFrom(
      "a",
      "some words ",
      "\r\n",
      "\xc3\xa9",
      "\xf0\x9f\x98\x80",
      "\xe2\x82",
      "\xff",
      "\xef\xbb\xbf",
    );
    const string = fc
      .tuple(fc.array(piece, { maxLength: 6 }), fc.constantFrom(1, 1, 1, 5, 100))
      .map(([pieces, times]) => pieces.join("").repeat(times));
    const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
    const bytesOf = (text: string) => new Uint8Array(Buffer.from(text, "latin1"));
    const textOf = (text: string) => Buffer.from(text, "latin1").toString();
    const reader = new DirectReader();
    const property = fc.property(fc.array(string, { maxLength: 200, size: "max" }), (strings) => {
      const array = `*${strings.length}\r\n${strings.map(bulk).join("")}`;
      const pairs = strings.map((text, i) => bulk(`\xc3\xa9${i}`) + bulk(text));
      const input = bytesOf(`${array}%${pairs.length}\r\n${pairs.join("")}`);
      const mapOf = (convert: (text: string) => unknown) =>
        new Map(strings.map((text, i) => [textOf(`\xc3\xa9${i}`), convert(text)]));
      expect(reader.read(input, 0, "text")).toEqual(strings.map(textOf));
      expect(reader.read(input, array.length, "bytes")).toEqual(mapOf(bytesOf));
      expect(reader.read(input, array.length, "text")).toEqual(mapOf(textOf));
    });
    fc.assert(property, { seed: 1, numRuns: 30 });
  });

  it("gives each call its own reply, wherever the output is split", async () => {
    const output = encode("$5\r\n:12\r\n\r\n-ERR no\r\n*2\r\n:1\r\n:2\r\n_\r\n:-7\r\n");
    for (let cut = 0; cut <= output.length; cut++) {
      const connection = new MemoryClient({ codec, limits: ANY_NODE });
      const connect = () => connection;
      const client = new CommandClient({
        runtime: nodeRuntime,
        name: "",
        password: String,
        connect,
      });
      const calls = [1, 2, 3, 4, 5].map(() =>
        client.execute(["ANY"], { as: "text" }).catch(String),
      );
      connection.write(output.subarray(0, cut));
      connection.write(output.subarray(cut));
      expect(await Promise.all(calls)).toEqual([
        ":12\r\n",
        "RingletError: ERR no",
        [1, 2],
        null,
        -7,
      ]);
    }
  });
});

it("the readers of call options agree with readOptions()", () => {
  const outcome = (read: () => object) => {
    try {
      return read();
    } catch (error) {
      return String(error);
    }
  };
  const values = [undefined, null, 3, "3", true, "text", "DC_ONE", new AbortController().signal];
  for (const name of [...Object.keys(SET_OPTIONS), "other"]) {
    for (const value of values) {
      for (const given of [{ [name]: value }, Object.create({ [name]: value })]) {
        expect([() => readExecuteOptions(given), () => readSetOptions(given)].map(outcome)).toEqual(
          [() => readOptions(given, EXECUTE_OPTIONS), () => readOptions(given, SET_OPTIONS)].map(
            outcome,
          ),
        );
      }
    }
  }
});

it("results wait for the next turn once a slice is used up, and stay in order", () => {
  const turns: (() => void)[] = [];
  const settled: unknown[] = [];
  let now = 0;
  const yielder = new Yielder({ monotonic: () => now, nextTurn: (task) => void turns.push(task) });
  const settleAt = (ms: number) => {
    now = ms;
    yielder.settle((outcome) => settled.push(outcome), ms);
  };
  for (const ms of [100, 102, 105, 101]) settleAt(ms);
  expect(settled).toEqual([100, 102]);
  turns.pop()!();
  settleAt(500);
  expect(settled).toEqual([100, 102, 105, 101, 500]);
});
