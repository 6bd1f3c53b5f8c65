// Tests how the console's page shows bytes and replies, and how it reads a command line.
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  bytesOf,
  firstBytes,
  quoted,
  shown,
  shownAsArgument,
  splitCommand,
} from "../../../src/client/text/bytes.ts";
import { formatReply } from "../../../src/client/text/format-reply.ts";
import { parseReplies } from "../../../src/client/text/replies.ts";

const anyBytes = fc.oneof(
  fc.uint8Array().map((bytes) => String.fromCharCode(...bytes)),
  fc.string({ unit: "binary" }).map(bytesOf),
  fc.string({ unit: fc.constantFrom(..."\"'\\ x0n\u00a0") }).map(bytesOf),
);

it("reads back every argument that it shows", () => {
  fc.assert(
    fc.property(fc.array(anyBytes), (args) => {
      expect(splitCommand(args.map(quoted).join(" "))).toEqual(args);
      expect(splitCommand(args.map(shownAsArgument).join(" "))).toEqual(args);
    }),
  );
});

it.each([
  ["grüße 🙂", "grüße 🙂"],
  ["👩‍💻 👩🏽‍💻 🏳️‍🌈 🏴󠁧󠁢󠁳󠁣󠁴󠁿 می\u200cروم", "👩‍💻 👩🏽‍💻 🏳️‍🌈 🏴󠁧󠁢󠁳󠁣󠁴󠁿 می\u200cروم"],
  ["a\u200db 👩\u200d", '"a\\xe2\\x80\\x8db 👩\\xe2\\x80\\x8d"'],
  ["a\u{e007f}", '"a\\xf3\\xa0\\x81\\xbf"'],
  ["", '""'],
  ["a ", '"a "'],
  ['"a"', '"\\"a\\""'],
  ["a\r\nb", '"a\\r\\nb"'],
  ["a\u202eb", '"a\\xe2\\x80\\xaeb"'],
])("shows name %$ without ambiguity", (name, expected) => {
  expect(shown(bytesOf(name))).toBe(expected);
});

it("splits a line as redis-cli does", () => {
  expect(splitCommand(`  set\t'it\\'s \\n'  "\\x41\\n" #à ''\r\n`)).toEqual([
    "set",
    "it's \\n",
    "A\n",
    "#\xc3\xa0",
    "",
  ]);
  for (const line of ['get "a', "get 'a", 'get "a"b'])
    expect(() => splitCommand(line)).toThrow("quote");
});

it("cuts text between characters", () => {
  expect([3, 4, 5].map((length) => shown(firstBytes(bytesOf("a🙂b"), length)))).toEqual([
    "a",
    "a",
    "a🙂",
  ]);
});

it("formats replies as redis-cli does", () => {
  const replies = parseReplies(
    "+OK\r\n-ERR no\r\n*3\r\n:9223372036854775807\r\n*2\r\n$2\r\n\r\n\r\n$-1\r\n*0\r\n",
  );
  expect(replies.map(formatReply)).toEqual([
    "OK",
    "(error) ERR no",
    '1) (integer) 9223372036854775807\n2) 1) "\\r\\n"\n   2) (nil)\n3) (empty array)',
  ]);
});

it("cuts long replies, and says so", () => {
  expect(formatReply(Array(1500).fill("a")).split("\n").slice(999)).toEqual([
    '1000) "a"',
    "… (500 more)",
  ]);
  expect(formatReply("a".repeat(100_000))).toBe(`"${"a".repeat(65_536)}"… (100000 bytes in total)`);
});
