// Tests `ringlet cli --scan` and `--pipe`.
import { afterAll, beforeAll, expect, it } from "vitest";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { cli, cliInProcess } from "./run-cli.ts";

let node: ServedNode;
beforeAll(async () => {
  node = await serveInProcess({ keep: true });
});
afterAll(() => node.stop());

const run = (...args: string[]) => cliInProcess(["-p", node.port, ...args]);
const pipe = (input: string) =>
  cliInProcess(["-p", node.port, "--pipe"], Buffer.from(input, "latin1"));
const resp = (...args: string[]) =>
  `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;

it("--pipe loads binary values from RESP, and --scan lists their keys", async () => {
  const keys = Array.from({ length: 2500 }, (_, i) => `user:${i}`);
  const input = [...keys, "other"].map((key) => resp("SET", key, "\xff\r\n")).join("");
  expect(await cli(["-p", node.port, "--pipe"], Buffer.from(`${input}\n`, "latin1"))).toEqual({
    code: 0,
    stdout: "errors: 0, replies: 2501\n",
    stderr: "",
  });
  expect((await run("--no-raw", "GET", "other")).stdout).toBe('"\\xff\\r\\n"\n');
  const { code, stdout } = await run("--scan", "--pattern", "user:*", "--count", "100");
  expect([code, stdout.trimEnd().split("\n").sort()]).toEqual([0, keys.sort()]);
});

it.each([
  ["an error reply", "\xef\xbb\xbfSET a x\r\nINCR a\r\nSET a y", "1, replies: 3", "command 2: ERR"],
  ["a failed SELECT", "SELECT 99\nFLUSHDB\n", "1, replies: 1", "SELECT has failed"],
  ["truncated RESP", `${resp("PING")}*2\r\n$3\r\nGET`, "0, replies: 1", "ends within a command"],
  ["an open transaction", "MULTI\nSET a b\n", "0, replies: 2", "ends without EXEC"],
  ["a subscription", "PING\nSUBSCRIBE a b\n", "0, replies: 1", "the replies to SUBSCRIBE"],
  ["a lost connection", "QUIT\nPING\n", "0, replies: 1", "up to number 2 may have run"],
])("--pipe reports %s, and exits with 1", async (_, input, summary, note) => {
  expect(await pipe(input)).toEqual({
    code: 1,
    stdout: `errors: ${summary}\n`,
    stderr: expect.stringContaining(note),
  });
});

it("--scan fails if the node refuses SCAN", async () => {
  await run("ACL", "SETUSER", "limited", "on", ">secret");
  expect(await run("--user", "limited", "-a", "secret", "--scan")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("incomplete: NOPERM"),
  });
});
