// Tests replies that arrive in parts. The result must not depend on the split points, and long
// replies are built incrementally.
import { describe, expect, it } from "vitest";
import { PLAIN_REPLIES, plainReply } from "../../../src/client/plain-reply.ts";
import { type ReplyMaker, ReplyReader } from "../../../src/client/reply-reader.ts";
import { concat } from "../../../src/codec/concat.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import { codec } from "../codec/codec-under-test.ts";

const TEXT = new TextEncoder();
const many = (count: number, item: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => item(i)).join("");
const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const REPLIES = [
  "+OK\r\n",
  `*1200\r\n${many(1200, (i) => bulk(`element ${i}`))}`,
  `>2\r\n${bulk("topic")}${bulk("news")}`,
  // SCAN, and a transaction: the long part is within another array.
  `*2\r\n${bulk("17")}*4500\r\n${many(4500, (i) => bulk(`key:${i}`))}`,
  `*3\r\n:1\r\n%1500\r\n${many(1500, (i) => bulk(`field:${i}`) + bulk(`value:${i}`))}-ERR no\r\n`,
  ":7\r\n",
  `~1100\r\n${many(1100, (i) => `*2\r\n${bulk(`member ${i}`)},${i}.5\r\n`)}`,
  `*2\r\n${bulk("x".repeat(40_000))}${bulk("y".repeat(40_000))}`,
  "*0\r\n",
];
const ALL = TEXT.encode(REPLIES.join(""));

/**
 * Reads all in parts of up to so many bytes; what was made of each reply, and how many bytes came
 * twice.
 */
function readIn(size: number, maker?: ReplyMaker<unknown>) {
  const reader = new ReplyReader(codec);
  const found: unknown[] = [];
  let rest = new Uint8Array(0);
  let again = 0;
  for (let at = 0; at < ALL.length; at += size) {
    again += rest.length;
    const bytes = concat([rest, ALL.subarray(at, at + size)]);
    const { values, end, status } = reader.read(bytes, () => maker);
    expect(status).not.toBe("error");
    for (const value of values) {
      if (value.type === "made") found.push(value.reply);
      else found.push(maker === undefined ? value : maker.whole(value));
    }
    rest = bytes.slice(end);
  }
  expect(rest).toHaveLength(0);
  return { found, again };
}

/** Replies as text: so many objects take long to compare. */
const textOf = (replies: readonly unknown[]): string =>
  JSON.stringify(replies, (_, value: unknown) =>
    value instanceof Uint8Array
      ? Buffer.from(value).toString("latin1")
      : typeof value === "bigint"
        ? `${value}n`
        : value,
  );

describe("replies that come in parts", () => {
  const { values } = codec.parseReplies(ALL);

  it.each([1000, 65_537])("parse the same in parts of %i bytes", (size) => {
    expect(textOf(readIn(size).found)).toBe(textOf(values));
    expect(textOf(readIn(size, PLAIN_REPLIES).found)).toBe(textOf(values.map(plainReply)));
  });

  it("are not parsed repeatedly, even if the long part is nested", () => {
    expect(readIn(16_384).again).toBeLessThan(ALL.length * 1.5);
  });

  it("are built a bounded number of elements at a time", () => {
    let most = 0;
    let inOneRead = 0;
    const count = (value: RespValue): number =>
      "items" in value ? value.items.reduce((sum, item) => sum + count(item), 1) : 1;
    const maker: ReplyMaker<null> = {
      whole(value) {
        inOneRead += count(value);
        most = Math.max(most, inOneRead);
        return null;
      },
      begin: () => ({ add: () => {}, end: () => null }),
    };
    const reader = new ReplyReader(codec);
    let rest = new Uint8Array(0);
    for (let at = 0; at < ALL.length; at += 4096) {
      inOneRead = 0;
      const bytes = concat([rest, ALL.subarray(at, at + 4096)]);
      const { values: read, end } = reader.read(bytes, () => maker);
      for (const value of read) if (value.type !== "made") maker.whole(value);
      rest = bytes.slice(end);
    }
    expect(most).toBeLessThan(4000);
  });

  it("are matched to their caller by the number of preceding replies, excluding pushes", () => {
    const asked: number[] = [];
    const reader = new ReplyReader(codec);
    const begun = TEXT.encode(`+OK\r\n>1\r\n+x\r\n:1\r\n*2000\r\n:5\r\n`);
    reader.read(begun, (ahead) => {
      asked.push(ahead);
      return undefined;
    });
    expect(asked).toEqual([2]);
  });
});
