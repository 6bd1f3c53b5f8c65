// Tests scripts over real sockets: long-running scripts, large scripts, and their effect on other
// clients.
import { setTimeout as delay } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { RawClient } from "../differential/raw-client.ts";

async function start(options: CreateNodeOptions = {}) {
  const node = await createNode({ listen: "127.0.0.1:0", ...options });
  onTestFinished(() => node.close());
  const connect = async () => {
    const client = await RawClient.connect({ host: "127.0.0.1", port: node.address.port });
    onTestFinished(() => client.close());
    return async (...command: string[]) => (await client.send([command]))[0]!;
  };
  return { node, connect };
}

const BUSY =
  "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n";

/** Asks until the node says that it is busy. */
async function untilBusy(ask: (...command: string[]) => Promise<string>): Promise<void> {
  while (!(await ask("GET", "a")).startsWith("-BUSY")) await delay(5);
}

it.each([
  ["", "while true do end"],
  [" in pcall()", "pcall(function() while true do end end)"],
  [" of pcall()s that catch all", "while true do pcall(function() while true do end end) end"],
  [" of short pcall()s", "while true do pcall(function() local n = 0 error('x') end) end"],
  [
    " in a coroutine in xpcall()",
    "xpcall(function() coroutine.wrap(function() while true do end end)() end, tostring)",
  ],
])("an endless loop%s makes other clients get BUSY, and SCRIPT KILL aborts it", async (_, loop) => {
  const { connect } = await start({ busyReplyThreshold: 20 });
  const [one, other] = [await connect(), await connect()];
  const ended = one("EVAL", loop, "0");
  await untilBusy(other);
  expect(await other("SET", "a", "b")).toBe(BUSY);
  expect(await other("FUNCTION", "KILL")).toBe(BUSY);
  expect(await other("SCRIPT", "KILL")).toBe("+OK\r\n");
  expect(await ended).toMatch(
    /^-ERR Script killed by user with SCRIPT KILL\.\.\. script: \w+, on @user_script:1\./,
  );
  expect(await other("SET", "a", "b")).toBe("+OK\r\n");
  expect(await one("EVAL", "return redis.call('GET', 'a')", "0")).toBe("$1\r\nb\r\n");
  // Errors of others are their own again.
  expect(await one("EVAL", "return server.call('nothing')", "0")).toMatch(/^-ERR Unknown Redis/);
  expect(await other("SCRIPT", "KILL")).toBe("-NOTBUSY No scripts in execution right now.\r\n");
});

it("a suspended script resumes correctly inside pcall(), xpcall() and coroutines", async () => {
  const { connect } = await start({ busyReplyThreshold: 1 });
  const [one, other] = [await connect(), await connect()];
  const script = `
    local function sum(to) local s = 0 for i = 1, to do s = s + i end return s end
    local walk = coroutine.wrap(function(a)
      local ok, s, t = pcall(function(b) return pcall(sum, b) end, 4000000)
      a = coroutine.yield(tostring(ok) .. tostring(s) .. t .. a)
      error({ err = 'MINE ' .. a .. sum(4000000) })
    end)
    local first = walk('a')
    local ok, text = pcall(walk, 'b')
    local _, third = xpcall(function() sum(4000000) error('c', 0) end, function(e) return e .. sum(3000000) end)
    return { first, tostring(ok), text, third }`;
  const ended = one("EVAL", script, "0");
  await untilBusy(other);
  const sum = "8000002000000";
  expect((await ended).split("\r\n").filter((line) => !/^[*$]/.test(line))).toEqual([
    ...[`truetrue8.000002e+12a`.replace("8.000002e+12", sum), "false", `MINE b${sum}`],
    ...["c4500001500000", ""],
  ]);
});

it("a script that has written cannot be killed, and its partial writes are not visible", async () => {
  const { node, connect } = await start({ busyReplyThreshold: 20 });
  const [one, other] = [await connect(), await connect()];
  const seen: string[] = [];
  const follower = (async () => {
    for await (const change of node.changes({ prefix: "k" })) {
      if (change.kind === "set") seen.push(new TextDecoder().decode(change.key));
      if (seen.length === 2) return;
    }
  })();
  await other("SET", "x", "0");
  const script = `
    redis.call('SET', 'k1', '1')
    local sum = 0
    for i = 1, 20000000 do sum = sum + i end
    redis.call('SET', 'k2', '2')
    return sum`;
  const ended = one("EVAL", script, "0");
  await untilBusy(other);
  expect(seen).toEqual([]);
  expect(await other("SCRIPT", "KILL")).toMatch(/^-UNKILLABLE /);
  expect(await ended).toBe(":200000010000000\r\n");
  await follower;
  expect(seen).toEqual(["k1", "k2"]);
});

it("Valkey scripts that use the server object run", async () => {
  const ask = await (await start()).connect();
  const code = "return server.call('ECHO', server.sha1hex(''))";
  expect(await ask("EVAL", code, "0")).toContain("da39a3ee5e6b4b0d3255bfef95601890afd80709");
});

it("a script that needs too much memory fails, and the next script runs", async () => {
  const { connect } = await start({ scriptMemory: 16 * 1024 * 1024 });
  const ask = await connect();
  const hungry = "local t = {} for i = 1, 100000000 do t[i] = { i } end";
  expect(await ask("EVAL", hungry, "0")).toMatch(/^-ERR the script needed more than the 16777216 /);
  expect(await ask("EVAL", "return 1", "0")).toBe(":1\r\n");
  expect(await ask("EVAL", "return ('x'):rep(2^30)", "0")).toMatch(/^-ERR the script needed more/);
  expect(await ask("EVAL", "return 2", "0")).toBe(":2\r\n");
});

it("scripts run through the in-process API and over HTTP", async () => {
  const { node } = await start({ webListen: "127.0.0.1:0" });
  const script = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('INCR', KEYS[1])";
  expect(await node.execute(["EVAL", script, "1", "n", "41"])).toBe(42);
  const answer = await fetch(`http://127.0.0.1:${node.webAddress!.port}/`, {
    method: "POST",
    body: JSON.stringify(["EVAL", script, "1", "n", "1"]),
  });
  expect(await answer.json()).toEqual({ result: 2 });
});

it("a script may exceed the memory limit, but cannot start writing above it without allow-oom", async () => {
  const { connect } = await start({ maxmemory: 1024 * 1024 });
  const ask = await connect();
  const fill = "for i = 1, 40 do redis.call('SET', 'f' .. i, ('x'):rep(50000)) end return 1";
  expect(await ask("EVAL", fill, "0")).toBe(":1\r\n");
  expect(await ask("EVAL", fill, "0")).toMatch(/^-OOM command not allowed/);
  expect(await ask("EVAL", `#!lua flags=allow-oom\n${fill}`, "0")).toBe(":1\r\n");
  // A script with a shebang must declare no-writes to run at the memory limit.
  expect(await ask("EVAL", "#!lua\nreturn 1", "0")).toMatch(/^-OOM command not allowed/);
  expect(await ask("EVAL", "#!lua flags=no-writes\nreturn 1", "0")).toBe(":1\r\n");
  expect(await ask("SET", "a", "b")).toMatch(/^-OOM /);
});

it("blocking commands return immediately in scripts, and SORT BY orders sets", async () => {
  const ask = await (await start()).connect();
  await ask("SADD", "set", "b", "aa", "a", "aaa");
  const code = `return { redis.call('BLPOP', 'queue', 0), redis.call('SORT', 'set', 'BY', '_') }`;
  expect(await ask("EVAL", code, "0")).toBe(
    "*2\r\n$-1\r\n*4\r\n$1\r\na\r\n$2\r\naa\r\n$3\r\naaa\r\n$1\r\nb\r\n",
  );
  expect(await ask("INFO", "memory")).toContain("number_of_cached_scripts:1\r\n");
});

it("a script wakes blocked clients after it has finished, and can publish messages", async () => {
  const { connect } = await start();
  const [waiting, listener, one] = [await connect(), await connect(), await connect()];
  const popped = waiting("BLPOP", "queue", "0");
  expect(await listener("SUBSCRIBE", "news")).toMatch(/subscribe/);
  while (!(await one("CLIENT", "LIST")).includes("flags=b ")) await delay(5);
  const script = `
    redis.call('RPUSH', 'queue', 'a', 'b')
    redis.call('LPOP', 'queue')
    redis.call('PUBLISH', 'news', 'hello')
    return 1`;
  expect(await one("EVAL", script, "0")).toBe(":1\r\n");
  expect(await popped).toBe("*2\r\n$5\r\nqueue\r\n$1\r\nb\r\n");
});
