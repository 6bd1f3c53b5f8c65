// Tests the stream readers and text replies against the stateless methods and the reference parsers.

import { isDeepStrictEqual } from "node:util";
import { describe, expect, it, vi } from "vitest";
import type { RawMessage } from "../../../src/codec/resp-ranges.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import type { ReaderState } from "../../../src/codec/stream-reader.ts";
import { breadth } from "../../breadth.ts";
import { cutsOf } from "../../fuzz/cuts.ts";
import { FuzzBuffer } from "../../fuzz/fuzz-buffer.ts";
import { generateReplies } from "../../fuzz/generate/resp-reply.ts";
import { generateRequests } from "../../fuzz/generate/resp-request.ts";
import { Random } from "../../fuzz/random.ts";
import { latin1 } from "../../reference/cut.ts";
import { readReplies } from "../../reference/resp-reply.ts";
import { readRequests } from "../../reference/resp-request.ts";
import { SEED } from "../../seed.ts";
import { codec, codeOf } from "./codec-under-test.ts";

const bytesOf = (text: string) => Uint8Array.from(Buffer.from(text, "latin1"));
const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const words = (commands: Uint8Array[][]) => commands.map((command) => command.map(latin1));

const [COLLISION] = codec.parseTextReplies(bytesOf("%2\r\n+\xc8\r\n_\r\n+\xc9\r\n_\r\n")).values;

/** The specification of TextReply. */
function asText(value: RespValue): unknown {
  const decode = (bytes: Uint8Array) => Buffer.from(bytes).toString();
  if (value.type === "attribute") return asText(value.value);
  if (value.type === "error") return value;
  if (value.type === "bulk-error") return { type: "error", text: decode(value.bytes) };
  if (value.type === "push") return { type: "push", items: value.items.map(asText) };
  if (value.type === "map") {
    const names = value.entries.map(([name]) => asText(name));
    const binary = names.filter((name) => typeof name === "string" && name.includes("\ufffd"));
    if (new Set(binary).size < binary.length) return COLLISION;
    return new Map(value.entries.map(([, item], i) => [names[i], asText(item)]));
  }
  if ("items" in value) return value.items.map(asText);
  if ("bytes" in value) return decode(value.bytes);
  if ("text" in value) return value.text;
  return "value" in value ? value.value : null;
}

const requests = (unauthenticated: boolean) => ({
  generate: generateRequests,
  open(options = {}) {
    const reader = codec.requestReader(options);
    return (chunk: Uint8Array) => {
      const result = reader.read(chunk, { unauthenticated });
      return { ...result, values: words(result.commands) };
    };
  },
  parse: (bytes: Uint8Array) => codec.parseRequests(bytes, { unauthenticated }),
  reference(bytes: Uint8Array) {
    const { messages, status } = readRequests(bytes, unauthenticated);
    return [messages.filter((command) => command.length > 0), status];
  },
});

const replies = (create: "replyReader" | "textReplyReader", convert: typeof asText) => ({
  generate: generateReplies,
  open(options = {}) {
    const reader = codec[create](options);
    return (chunk: Uint8Array) => {
      const result = reader.read(chunk);
      return { ...result, values: structuredClone(result.values) };
    };
  },
  parse: codec.parseReplies,
  reference(bytes: Uint8Array) {
    const { messages, status } = readReplies(bytes);
    return [structuredClone(messages.map(convert)), status];
  },
});

/**
 * Returns the `read` function of a raw reader, whose values are what `parse` finds in the bytes of
 * each message. The bytes must be those of the message's range in the stream.
 */
function checkingRanges<Message extends RawMessage>(
  read: (chunk: Uint8Array) => ReaderState & { messages: Message[] },
  parse: (message: Message) => { values: unknown[]; end: number },
) {
  let stream = Buffer.alloc(0);
  let previousEnd = 0;
  return (chunk: Uint8Array) => {
    const result = read(chunk);
    stream = Buffer.concat([stream, chunk]);
    const values = result.messages.map((message) => {
      const { bytes, start, end } = message;
      const parsed = parse(message);
      const isUnchanged = stream.subarray(start, end).equals(bytes);
      const found = [isUnchanged, start >= previousEnd, parsed.values.length, parsed.end];
      expectEqual(found, [true, true, 1, end - start], stream);
      previousEnd = end;
      return parsed.values[0];
    });
    return { ...result, values };
  };
}

const rawRequests = (unauthenticated: boolean) => ({
  ...requests(unauthenticated),
  open(options = {}) {
    const reader = codec.rawRequestReader(options);
    return checkingRanges(
      (chunk) => reader.read(chunk, { unauthenticated }),
      ({ bytes, command }) => {
        const { commands, consumed } = codec.parseRequests(bytes);
        expectEqual(words(commands), words([command]), bytes);
        return { values: words(commands), end: consumed };
      },
    );
  },
});

const rawReplies = {
  ...replies("replyReader", (value) => value),
  open: (options = {}) =>
    checkingRanges(codec.rawReplyReader(options).read, ({ bytes }) =>
      structuredClone(codec.parseReplies(bytes)),
    ),
};

const KINDS = {
  "raw requests": rawRequests(false),
  "raw unauthenticated requests": rawRequests(true),
  "raw replies": rawReplies,
  requests: requests(false),
  "unauthenticated requests": requests(true),
  replies: replies("replyReader", (value) => value),
  "text replies": replies("textReplyReader", asText),
};
type Kind = (typeof KINDS)[keyof typeof KINDS];

/** Like toEqual(), which is too slow for thousands of comparisons. */
function expectEqual(actual: unknown, expected: unknown, input: Uint8Array): void {
  if (isDeepStrictEqual(actual, expected)) return;
  expect(actual, JSON.stringify(latin1(input).slice(0, 300))).toEqual(expected);
}

const stateOf = ({ status, wanted, error }) => [status, wanted, error?.code, error?.message];

/**
 * Reads a stream in chunks, and overwrites each chunk after use. After each chunk, the state must
 * be that of the stateless parser, whose calls also overwrite the codec's scratch memory.
 */
function checkStream(kind: Kind, input: Uint8Array, cuts: number[], expected: unknown): void {
  const read = kind.open();
  const values: unknown[] = [];
  let status = "";
  let at = 0;
  for (const cut of cuts) {
    const chunk = input.slice(at, cut);
    const result = read(chunk);
    chunk.fill(0);
    at = cut;
    values.push(...result.values);
    status = result.error?.code ?? result.status;
    expectEqual(stateOf(result), stateOf(kind.parse(input.subarray(0, cut))), input);
  }
  expectEqual([values, status], expected, input);
}

const steps = (length: number, step: number) =>
  Array.from({ length: Math.ceil(length / step) }, (_, i) => Math.min(length, (i + 1) * step));

describe.each(Object.entries(KINDS))("a reader of %s", (_, kind) => {
  it("agrees with the stateless and the reference parser wherever a chunk ends", () => {
    const random = new Random(SEED);
    const buffer = new FuzzBuffer();
    const statuses = new Set();
    for (let round = 0; round < breadth(120, 5000); round++) {
      buffer.clear();
      kind.generate(random, buffer);
      const input = buffer.view().slice();
      const { length } = input;
      const expected = kind.reference(input);
      statuses.add(expected[1]);
      checkStream(kind, input, cutsOf(random, length), expected);
      if (length === 0 || length > 300) continue;
      checkStream(kind, input, steps(length, 1), expected);
      if (round % 4 !== 0) continue;
      for (let cut = 0; cut < length; cut++) checkStream(kind, input, [cut, length], expected);
    }
    expect(statuses.size).toBeGreaterThan(4);
  });

  it.each([
    ["a large value", `*2\r\n${bulk("v".repeat(700_000))}${bulk("w")}*1\r\n${bulk("x")}`],
    ["a large value without CR LF", `*1\r\n$700000\r\n${"v".repeat(700_002)}`],
    ["many values", `*6000\r\n${bulk("v".repeat(100)).repeat(6000)}*1\r\n`],
    ["many values and an error", `*6001\r\n${bulk("v".repeat(100)).repeat(6000)}?`],
    ["a line that is too long", `+${"v".repeat(70_000)}`],
  ])("reads %s", (_, text) => {
    const input = bytesOf(text);
    const expected = kind.reference(input);
    checkStream(kind, input, steps(input.length, 60_001), expected);
    checkStream(kind, input, [2, input.length], expected);
  });

  it("applies maxMessageBytes to each message, wherever a chunk ends", () => {
    const fits = `*2\r\n${bulk("ab")}${bulk("cd")}`;
    const input = bytesOf(`${fits.repeat(3)}*2\r\n${bulk("ab")}${bulk("cde")}${fits}`);
    for (let cut = 0; cut <= input.length; cut++) {
      const read = kind.open({ maxMessageBytes: fits.length });
      const [first, second] = [read(input.subarray(0, cut)), read(input.subarray(cut))];
      expect(first.values.length + second.values.length).toBe(3);
      expect(second.error?.code).toBe("RESP_LONG_MESSAGE");
    }
    const declared = kind.open({ maxMessageBytes: 1000 })(bytesOf("*1\r\n$1000\r\n"));
    expect(declared.error?.code).toBe("RESP_LONG_MESSAGE");
  });

  it("rejects an invalid limit, and a chunk that is not bytes", () => {
    for (const maxMessageBytes of [0, 1.5, Number.NaN, "10", 2 ** 30 + 1]) {
      expect(codeOf(() => kind.open({ maxMessageBytes }))).toBe("RESP_BAD_LIMIT");
    }
    for (const chunk of ["PING\r\n", new ArrayBuffer(1), new Uint16Array(1), null] as never[]) {
      expect(codeOf(() => kind.open()(chunk))).toBe("RESP_BAD_INPUT");
    }
  });
});

describe.each(["requestReader", "replyReader", "rawRequestReader", "rawReplyReader"] as const)(
  "%s",
  (create) => {
    it.each([
      ["a large value", [new Uint8Array(2_000_000)]],
      ["many values", Array(20_000).fill(new Uint8Array(100))],
    ])("copies each byte of %s only a few times", (_, args) => {
      const input = codec.writeRequest(args);
      const reader = codec[create]();
      const set = vi.spyOn(Uint8Array.prototype as { set(bytes: Uint8Array): void }, "set");
      let status = "";
      for (let at = 0; at < input.length; at += 8192) {
        status = reader.read(input.subarray(at, at + 8192)).status;
      }
      const copied = set.mock.calls.reduce((sum, [bytes]) => sum + bytes.length, 0);
      set.mockRestore();
      expect(status).toBe("complete");
      expect(copied).toBeGreaterThan(input.length);
      expect(copied).toBeLessThan(8 * input.length);
    });
  },
);

describe("requestReader", () => {
  it("reserves no memory for a length that is only declared", () => {
    const reader = codec.requestReader();
    const chunks = ["*1\r\n$536870912\r\n", "a", "b".repeat(100), "c".repeat(1000)].map(bytesOf);
    const before = process.memoryUsage().arrayBuffers;
    for (const chunk of chunks) expect(reader.read(chunk).status).toBe("incomplete");
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1 << 20);
  });

  it("does not overwrite the commands that it has returned", () => {
    const reader = codec.requestReader();
    const input = bytesOf(["a", "b", "c"].map((word) => `*1\r\n${bulk(word)}`).join(""));
    const commands = [...input].flatMap((byte) => reader.read(Uint8Array.of(byte)).commands);
    expect(words(commands)).toEqual([["a"], ["b"], ["c"]]);
  });

  const pipeline = bytesOf(`AUTH secret\r\n*11\r\n${bulk("a").repeat(11)}${"PING\r\n".repeat(20)}`);

  it.each([{}, { maxMessageBytes: 90 }])("continues after a pipelined AUTH, with %j", (options) => {
    const reader = codec.requestReader(options);
    const first = reader.read(pipeline, { unauthenticated: true });
    expect(words(first.commands)).toEqual([["AUTH", "secret"]]);
    expect(first.error?.code).toBe("RESP_UNAUTHENTICATED_COUNT");
    const { commands, status } = reader.read(new Uint8Array());
    expect([commands.length, commands[0]!.length, status]).toEqual([21, 11, "complete"]);
  });

  it("counts raw ranges across empty commands, and after a pipelined AUTH", () => {
    const reader = codec.rawRequestReader();
    const input = bytesOf(`\r\n*0\r\nAUTH "a b"\n \r\n*11\r\n${bulk("a").repeat(11)}`);
    const results = [reader.read(input, { unauthenticated: true }), reader.read(new Uint8Array())];
    const ranges = results.map(({ messages }) => messages.map(({ start, end }) => [start, end]));
    expect(ranges).toEqual([[[6, 17]], [[20, input.length]]]);
  });

  it("does not continue once it has dropped a chunk", () => {
    const reader = codec.requestReader();
    reader.read(pipeline, { unauthenticated: true });
    reader.read(bytesOf("PING\r\n"), { unauthenticated: true });
    expect(reader.read(bytesOf("PING\r\n"))).toMatchObject({ commands: [], status: "error" });
  });
});

describe("parseTextReplies", () => {
  it("decodes each string by itself, whatever its neighbours contain", () => {
    const random = new Random(SEED);
    const ascii = ["a", "0123456789abcdef", "\r", "\r\n", "v".repeat(300)];
    const invalid = ["\xff", "\xc3", "\xa9", "\xe2\x82", "\xf0\x9f\x98", "\xed\xa0\x80"];
    const valid = ["\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x98\x80", "\xef\xbb\xbf"];
    const alphabets = [ascii, [...ascii, "\xff"], [...ascii, ...valid, ...invalid]];
    for (let round = 0; round < breadth(60, 1000); round++) {
      const parts = alphabets[round % 3]!;
      const text = () => Array.from({ length: random.below(7) }, () => random.pick(parts)).join("");
      const chunk = () => bulk(`${text()}x${text()}`).replace("$", ";");
      const forms = [
        ...Array(8).fill(() => bulk(text())),
        () => bulk(text().repeat(20)),
        () => `-${text().replace(/[\r\n]/g, "")}\r\n`,
        () => `|1\r\n${bulk(text())}:1\r\n${bulk(text())}`,
        () => bulk(`${random.pick(["txt", "\xe2\x82\xac"])}:${text()}`).replace("$", "="),
        () => `$?\r\n${chunk()}${chunk()};0\r\n`,
      ];
      const input = bytesOf(Array.from({ length: 100 }, () => random.pick(forms)()).join(""));
      const expected = readReplies(input).messages.map(asText);
      expect(expected).toHaveLength(100);
      expectEqual(codec.parseTextReplies(input).values, expected, input);
    }
  });

  it("starts at an offset, and reports where the complete replies end", () => {
    const result = codec.parseTextReplies(bytesOf("+a\r\n+b\r\n:-7\r\n$3\r\nc"), 4);
    expect(result).toEqual({
      values: ["b", -7],
      end: 13,
      status: "incomplete",
      wanted: 4,
      error: null,
    });
  });

  it("reads a long series of attributes without overflowing the stack, as parseReplies does", () => {
    const input = bytesOf(`${"|0\r\n".repeat(50_000)}+a\r\n`);
    expect(codec.parseTextReplies(input).values).toEqual(["a"]);
    expect(codec.parseReplies(input).values.length).toBe(1);
  });
});
