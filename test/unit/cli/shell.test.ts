// Tests the flags of `ringlet cli`, and how it parses and formats replies.
import { expect, it } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { formatReply } from "../../../src/client/text/format-reply.ts";
import { ReplyParser } from "../../../src/client/text/replies.ts";

const read = (line: string) => readInvocation(["cli", ...line.split(" ")], {});

it.each([
  ["-h ::1 -p 7000", { node: { host: "::1", port: 7000 } }],
  ["-p7000 -n=3", { node: { host: "127.0.0.1", port: 7000 }, database: 3 }],
  ["--host=cache -port 7000", { node: { host: "cache", port: 7000 } }],
  ["cache:7000 -a -secret", { node: { host: "cache", port: 7000 }, password: "-secret" }],
  ["redis://me:pw@cache/2 --tls", { node: { port: 6379 }, user: "me", database: 2, tls: {} }],
  ["-s ringlet", { node: { path: "ringlet" } }],
])("reads %s", (flags, access) => {
  expect(read(`${flags} DECRBY k -1`)).toMatchObject({
    options: { access, words: ["DECRBY", "k", "-1"] },
  });
});

it.each(["-h", "--help"])("shows its help for %s", (flag) => {
  expect(read(flag)).toMatchObject({ command: "help", of: "cli" });
});

it.each([
  ["-p", "-p needs a value"],
  ["-p GET k", "a whole number from 1 to 65535"],
  ["-p 7000 -u redis://cache", "name the node only once"],
  ["--scan --pattern a b", "Put a pattern in quotes"],
  ["--pattern a", "needs --scan"],
  ["-2 -3", "only one of --resp2 and --resp3"],
  ["--rdb file", "ringlet snapshot export"],
  ["--password=secret", "there is no flag --password. Did you mean --pass?"],
  ["--user me", "needs a password"],
  ["-x", "needs a command"],
])("refuses %s with a remedy", (line, message) => {
  expect(() => read(line)).toThrow(message);
});

it("parses RESP3 that arrives byte by byte", () => {
  const parser = new ReplyParser();
  const bytes =
    "%2\r\n+a\r\n~1\r\n,1.50\r\n|1\r\n+hidden\r\n_\r\n#t\r\n=6\r\ntxt:hi\r\n>2\r\n(12\r\n!2\r\nno\r\n";
  expect([...bytes].flatMap((byte) => parser.take(byte)).map(formatReply)).toEqual([
    "1# a => 1~ (double) 1.50\n2# (true) => hi",
    "1) (big number) 12\n2) (error) no",
  ]);
});

it.each(["HTTP/1.1\r\n", "\r\n", "$x\r\n", ":1.5\r\n", "*1\r\n".repeat(1001)])(
  "rejects invalid reply %#",
  (bytes) => expect(() => new ReplyParser().take(bytes)).toThrow("The command"),
);
