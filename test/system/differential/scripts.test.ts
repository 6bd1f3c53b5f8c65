// Compares scripts with redis-server. The same script must return the same bytes.
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { startNodes } from "../strict/targets.ts";
import { RawClient } from "./raw-client.ts";
import { REDIS_IS_MISSING, RedisServer, redisServerPath } from "./redis-server.ts";

/** One script a line; empty lines and those with -- in front say what follows. */
const file = new URL("../../fixtures/scripts.lua", import.meta.url);
const SCRIPTS = readFileSync(file, "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("--"));

/**
 * Commands around scripts: numbers of keys, SCRIPT, read-only scripts, first lines, transactions,
 * functions.
 */
const COMMANDS: readonly (readonly string[])[] = [
  ["EVAL", "return 1"],
  ["EVAL", "return 1", "x"],
  ["EVAL", "return 1", "-1"],
  ["EVAL", "return 1", "3", "a"],
  ["EVAL", "return {KEYS[1], KEYS[2], ARGV[1], KEYS[3]}", "2", "a", "b", "c"],
  ["EVALSHA", "abc", "0"],
  ["SCRIPT", "LOAD", "bad("],
  ["SCRIPT", "LOAD", "return {KEYS[1], ARGV[1]}"],
  ["EVALSHA", "54F1AAE42B2D4E35B1D26ED8F9B4BF21D3DDDD26", "1", "k", "v"],
  ["SCRIPT", "EXISTS", "a", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"],
  ["SCRIPT", "KILL"],
  ["SCRIPT", "FLUSH", "x"],
  ["SCRIPT", "FLUSH", "SYNC"],
  ["SCRIPT", "nosuch"],
  ["EVAL_RO", "return redis.call('incr', 'x')", "0"],
  ["EVAL_RO", "return redis.call('get', 'x')", "0"],
  ["EVAL_RO", "return redis.call('publish', 'a', 'b')", "0"],
  ["EVAL_RO", "return redis.call('pfcount', 'x')", "0"],
  ["EVAL_RO", "#!lua\nreturn 1", "0"],
  ["EVAL_RO", "#!lua flags=no-writes\nreturn redis.call('set', 'x', 1)", "0"],
  ["EVAL", "#!lua flags=no-writes,allow-oom,allow-stale,no-cluster\nreturn 1", "0"],
  ["EVAL", "#!lua flags=bad\nreturn 1", "0"],
  ["EVAL", "#!lua foo=bar\nreturn 1", "0"],
  ["EVAL", "#!python\nreturn 1", "0"],
  ["EVAL", "#!lua", "0"],
  ["EVAL", "#!lua\n\nreturn foo", "0"],
  ["EVAL", "local a\n\nreturn a.x", "0"],
  ["MULTI"],
  ["EVAL", "return redis.call('incr', 'n')", "0"],
  ["EVAL", "return foo", "0"],
  ["GET", "n"],
  ["EXEC"],
  ["SELECT", "2"],
  ["EVAL", "redis.call('set', 'k', 'v') redis.call('select', 3) redis.call('set', 'k', 'w')", "0"],
  ["GET", "k"],
  ["SELECT", "3"],
  ["GET", "k"],
  ["SELECT", "0"],
  ["FUNCTION", "LOAD", "return 1"],
  ["FUNCTION", "LOAD", "#!lua\nreturn 1"],
  ["FUNCTION", "LOAD", "#!lua name=a-b\nreturn 1"],
  ["FUNCTION", "LOAD", "#!lua name=lib\nreturn 1"],
  ["FUNCTION", "LOAD", "#!lua name=lib\nredis.call('get', 'x')"],
  ["FUNCTION", "LOAD", "#!lua name=lib\nx = 1"],
  ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f')"],
  ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', 1)"],
  [
    "FUNCTION",
    "LOAD",
    "#!lua name=lib\nredis.register_function('f', function(k, a) return {k, a} end)",
  ],
  ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)"],
  ["FUNCTION", "LOAD", "#!lua name=other\nredis.register_function('f', function() end)"],
  ["FUNCTION", "LIST", "WITHCODE"],
  ["FCALL", "f", "1", "a", "b"],
  ["FCALL", "F", "0"],
  ["FCALL_RO", "f", "0"],
  ["FCALL", "nosuch", "0"],
  ["FCALL", "f", "x"],
  ["FUNCTION", "STATS"],
  ["FUNCTION", "DELETE", "nosuch"],
  ["FUNCTION", "KILL"],
  ["FUNCTION", "DELETE", "lib"],
  ["FUNCTION", "LIST"],
];

/** Sends each command to the next member, except while the connection has state. */
async function inTurns(
  clients: readonly RawClient[],
  commands: readonly (readonly string[])[],
): Promise<string[]> {
  const replies: string[] = [];
  let [turn, hasState] = [0, false];
  for (const command of commands) {
    if (!hasState) turn++;
    replies.push(...(await clients[turn % clients.length]!.send([command])));
    if (/^(MULTI|EXEC|SELECT)$/.test(command[0]!))
      hasState = !/^(EXEC|SELECT,0)$/.test(command.join());
  }
  return replies;
}

/** Returns true where strict databases differ: their scripts do not know commands about the server. */
function differsInStrict(command: readonly string[], ours: string, theirs: string): boolean {
  const isAboutServer = /'(multi|config|client|auth|debug|script)'/.test(command[1] ?? "");
  return (
    isAboutServer &&
    ours ===
      theirs.replace(/^-ERR .*? from script/, "-ERR Unknown Redis command called from script")
  );
}

describe.skipIf(redisServerPath === undefined)(
  redisServerPath === undefined ? REDIS_IS_MISSING : "scripts, beside redis-server",
  () => {
    const modes = [
      ["a standalone node", 1, {}],
      ["strict members", 3, { strict: "all" }],
    ] as const;
    const runs = modes
      .slice(0, breadth(1, 2))
      .flatMap((mode) => [2, 3].map((protocol) => [protocol, ...mode] as const));
    it.each(runs)(
      "return the same replies in RESP %i at %s",
      async (protocol, _name, members, options) => {
        const server = await RedisServer.start();
        const nodes = await startNodes(members, options);
        const clients = await Promise.all(nodes.map(({ address }) => RawClient.connect(address)));
        try {
          const commands = [...SCRIPTS.map((script) => ["EVAL", script, "0"]), ...COMMANDS];
          const hello = ["HELLO", String(protocol)];
          const [, ...expected] = await server.client.send([hello, ...commands]);
          for (const client of clients) await client.send([hello]);
          const answers = await (members === 1
            ? clients[0]!.send(commands)
            : inTurns(clients, commands));
          const isSame = (i: number) =>
            answers[i] === expected[i] ||
            (members > 1 && differsInStrict(commands[i]!, answers[i]!, expected[i]!));
          const differing = commands.flatMap((command, i) =>
            isSame(i) ? [] : [{ command, is: answers[i], redis: expected[i] }],
          );
          expect(differing).toEqual([]);
        } finally {
          for (const client of clients) client.close();
          await Promise.all(nodes.map((node) => node.close()));
          await server.stop();
        }
      },
    );
  },
);
