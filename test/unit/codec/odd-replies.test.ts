// Tests long lines, deep nesting and binary names in the readers of replies, in chunks of any size.
import { describe, expect, it, vi } from "vitest";
import { MemoryClient } from "../../../src/client/memory-client.ts";
import { ANY_NODE } from "../../../src/client/request-limits.ts";
import { CodecInstance } from "../../../src/codec/instance.ts";
import { RespRelay, type RespRelayExports } from "../../../src/codec/resp-relay.ts";
import { stringOf } from "../../../src/codec/resp-value.ts";
import { loadModule } from "../../../src/runtime/node/wasm/wasm-file.ts";
import { codec } from "./codec-under-test.ts";

const bytesOf = (text: string) => new Uint8Array(Buffer.from(text, "latin1"));
const chunksOf = (text: string, size: number) =>
  Array.from({ length: Math.ceil(text.length / size) }, (_, i) =>
    bytesOf(text.slice(i * size, (i + 1) * size)),
  );

const LONG = "7".repeat(600_000);
const UNREPRESENTABLE = [
  `${"%1\r\n+a\r\n*2\r\n".repeat(600)}:1\r\n${"$2\r\n\r\n\r\n".repeat(600)}`,
  `*3\r\n+${LONG}\r\n(x\r\n-${LONG}\r\n`,
  `(${LONG}x\r\n`,
];

describe.each([997, LONG.length + 1, LONG.length + 2, 2 ** 24])("in chunks of %i bytes", (size) => {
  it("a stream reader returns long lines", () => {
    const reader = codec.textReplyReader();
    const digits = LONG.slice(0, 70_000);
    const chunks = chunksOf(`+${LONG}\r\n*2\r\n-${LONG}\r\n(-${digits}\r\n:1\r\n`, size);
    expect(chunks.flatMap((chunk) => reader.read(chunk).values)).toEqual([
      LONG,
      [{ type: "error", text: LONG }, -BigInt(digits)],
      1,
    ]);
  });

  it("maxMessageBytes limits a line", () => {
    const reader = codec.replyReader({ maxMessageBytes: 500_000 });
    const results = chunksOf(`+${LONG}\r\n`, size).map((chunk) => reader.read(chunk));
    expect(results.at(-1)!.error?.code).toBe("RESP_LONG_MESSAGE");
  });

  it("the relay gives each client its own reply", () => {
    const replies = [`+${LONG}\r\n`, ...UNREPRESENTABLE, "+OK\r\n"];
    const relay = new RespRelay(new CodecInstance(loadModule<RespRelayExports>("relay")));
    const cutter = relay.replyCutter();
    const taken = replies.map(() => "");
    let client = 0;
    const take = (bytes: Uint8Array, count: number) => {
      taken[client] += Buffer.from(bytes).toString("latin1");
      client += count;
    };
    for (const chunk of chunksOf(replies.join(""), size)) {
      expect(cutter.feed(chunk, { expected: () => 1, take })).toBe("ok");
    }
    expect(taken).toEqual(replies);
  });

  it("a client skips only the replies that it cannot represent", () => {
    const client = new MemoryClient({ codec, limits: ANY_NODE });
    const replies = UNREPRESENTABLE.flatMap((reply) => [reply, "+OK\r\n"]);
    const words: string[] = [];
    for (const _ of replies) {
      client.send(["PING"], (value) => words.push(stringOf(value).split(" ")[0]!), vi.fn());
    }
    for (const chunk of chunksOf(replies.join(""), size)) client.write(chunk);
    expect(words).toEqual(UNREPRESENTABLE.flatMap(() => ["BAD_REPLY", "OK"]));
  });
});

it("a client does not parse a long line again for each chunk", () => {
  const parseReplies = vi.fn(codec.parseReplies);
  const client = new MemoryClient({ codec: { ...codec, parseReplies }, limits: ANY_NODE });
  const answered = vi.fn();
  client.send(["PING"], answered, vi.fn());
  for (const chunk of chunksOf(`+${LONG}\r\n`, 16_384)) client.write(chunk);
  expect(answered).toHaveBeenCalledWith({ type: "simple", text: LONG });
  expect(parseReplies.mock.calls.length).toBeLessThan(8);
});

it("a text reply reports binary names that collide", () => {
  const map = (one: string, other: string) =>
    `%2\r\n$1\r\n${one}\r\n:1\r\n$1\r\n${other}\r\n:2\r\n`;
  expect(codec.parseTextReplies(bytesOf(map("\xc8", "\xc9") + map("a", "a"))).values).toEqual([
    { type: "error", text: expect.stringMatching(/^NAME_COLLISION/) },
    new Map([["a", 2]]),
  ]);
});
