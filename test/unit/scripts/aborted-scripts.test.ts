// A script that a standalone node aborts must leave no trace, whatever it has written before.
import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { nodeScripts } from "../../../src/runtime/node/wasm/lua.ts";
import { allCommands } from "../../../src/server/all-commands.ts";
import { initialContents, TYPED_GROUPS, wordsOf } from "../../../src/sim/races/arguments.ts";
import { Random } from "../../../src/sim/random.ts";
import { breadth } from "../../breadth.ts";
import { settle, TestNode } from "../server/node-under-test.ts";
import { FORMS, growth, KEYS, scriptOf, type Words } from "./writing-scripts.ts";

const UNDONE = "the script was undone, and nothing was changed";
/** Ends as a command does that finds the memory full. This is faster than a real abort. */
const FULL = "error({ err = 'OOM full' })";
const END = "$3\r\nEND\r\n";
const HUNGRY = "local _ = ('x'):rep(2^20):rep(2^10)";

function start(settings = {}) {
  const node = new TestNode(
    { scriptMemoryBytes: 16 << 20, busyReplyMs: 0, ...settings },
    undefined,
    undefined,
    { ...allCommands, scripts: nodeScripts },
  );
  const { store } = node.served.node;
  const client = node.connect();
  const fed = { bytes: 0 };
  const changed = ({ length }: Uint8Array) => void (fed.bytes += length);
  store.changes.add({ later() {}, missed() {}, changed });
  /** Returns the replies to some commands, also if they take several time slices. */
  const ask = async (...commands: readonly Words[]) => {
    client.send(...commands, ["ECHO", "END"]);
    let replies = client.take();
    for (let turns = 0; !replies.endsWith(END); replies += client.take()) {
      if (++turns > 2000)
        throw new Error(`no reply to ${commands[0]![0]}: ${client.closed} ${replies.slice(-200)}`);
      client.takeAll();
      await node.runtime.advance(turns < 20 ? 0 : 1);
      await settle();
    }
    return replies.slice(0, -END.length);
  };
  /** Returns the values, stamps and expiry times of some keys, and what the node counts. */
  const stateOf = async (keys: readonly string[]) => {
    const database = store.databases[0]!;
    const stamps = keys.map((key) => {
      const entry = database.peek(store.place(fromLatin1(key)));
      return entry === 0 ? 0n : database.stamp(entry);
    });
    const dumps = await ask(
      ...keys.flatMap((key) => [
        ["PEXPIRETIME", key],
        ["DUMP", key],
      ]),
    );
    const values = createHash("sha1").update(dumps).digest("hex");
    while (store.free());
    store.changes.report();
    const counts = store.databases.map((one) => [one.size, one.volatileSize, one.withFieldsSize]);
    return { stamps, values, counts, bytes: store.counter("liveBytes"), fed: fed.bytes };
  };
  const expectNoLeak = async () => {
    expect(await ask(["FLUSHALL"])).toBe("+OK\r\n");
    while (store.free());
    expect(store.counter("liveBytes")).toBe(0);
  };
  return { node, store, client, ask, stateOf, expectNoLeak };
}

it("an undone script changes nothing after any write command", async () => {
  const { ask, stateOf, expectNoLeak } = start();
  const random = new Random("standalone");
  await ask(["RPUSH", KEYS[0], "1"]);
  const dumped = await ask(["DUMP", KEYS[0]]);
  const known = { "serialized-value": dumped.slice(dumped.indexOf("\n") + 1, -2) };
  const forms = Array.from({ length: breadth(1, 5) }, () => FORMS).flat();
  let changing = 0;
  for (const form of forms) {
    const group = TYPED_GROUPS.includes(form.group) ? form.group : random.pick(TYPED_GROUPS);
    for (const key of KEYS) {
      const size = random.pick(["short", "long", "large"] as const);
      const initial = initialContents(group, key, random);
      await ask(["DEL", key], ...initial, ...(size === "short" ? [] : growth(group, key, size)));
    }
    const related = FORMS.filter((other) => other.group === group);
    const others = Array.from({ length: random.below(4) }, () =>
      random.pick(random.chance(0.7) && related.length > 0 ? related : FORMS),
    );
    const calls = [form, ...others].map((one) => {
      const keys = random.chance(0.8) ? KEYS : ([KEYS[1], KEYS[0]] as const);
      return wordsOf(one, { index: 0, keys, random, known });
    });
    const what = calls.map((words) => words.join(" ")).join("; ");
    const before = await stateOf(KEYS);
    const reply = await ask(scriptOf([["SET", "first", "1"], ...calls], FULL));
    expect(reply, what).toContain(UNDONE);
    expect(await stateOf(KEYS), what).toEqual(before);
    // The same commands do write if the script fails for a reason of its own.
    await ask(scriptOf(calls, "error('failed')"));
    if ((await stateOf(KEYS)).fed !== before.fed) changing++;
  }
  expect(changing).toBeGreaterThan(forms.length / 2);
  await expectNoLeak();
});

it("an undone script restores collections of several levels, and long strings", async () => {
  const { ask, stateOf, expectNoLeak } = start();
  const keys = ["hash", "set", "sorted", "list", "stream", "text", "filter", "copy"];
  const evaluate = (code: string) => ask(["EVAL", code, "0"]);
  const fill = `
    local call = redis.call
    for i = 1, 9000 do
      local value = i % 500 == 0 and ('v'):rep(700) or 'value' .. i
      call('HSET', 'hash', i, value) call('SADD', 'set', 'm' .. i) call('ZADD', 'sorted', i, 'm' .. i)
      call('RPUSH', 'list', value) call('XADD', 'stream', '*', 'f', value)
    end
    call('SETRANGE', 'text', 1e5, 'x') redis.pcall('BF.RESERVE', 'filter', 0.01, 1e5)`;
  const change = (seed: number, steps: number) => `
    math.randomseed(${seed})
    local call, random = redis.pcall, math.random
    local steps = {
      function(n) call('HSET', 'hash', n, 'other' .. n) end,
      function(n) call('HSET', 'hash', n - n % 500, ('w'):rep(700)) end,
      function(n) call('HDEL', 'hash', n) call('HPEXPIRE', 'hash', 1e6, 'FIELDS', 1, n + 1) end,
      function(n) call('SREM', 'set', 'm' .. n) call('SADD', 'set', 'new' .. n) end,
      function(n) call('ZINCRBY', 'sorted', n, 'm' .. n) call('ZPOPMIN', 'sorted') end,
      function(n) call('LSET', 'list', n, 'other' .. n) call('LMOVE', 'list', 'list', 'LEFT', 'RIGHT') end,
      function(n) call('LINSERT', 'list', 'BEFORE', 'value' .. n % 300, n) end,
      function(n) call('XADD', 'stream', 'MAXLEN', 8000, '*', 'f', n) end,
      function(n) call('SETBIT', 'text', n, 1) call('BITFIELD', 'text', 'INCRBY', 'u8', n, 1) end,
      function(n) call('APPEND', 'text', n) call('BF.ADD', 'filter', n) call('SET', 'key' .. n, n) end,
    }
    local rare = {
      function() call('ZREMRANGEBYRANK', 'sorted', 100, 1500) end,
      function() call('LTRIM', 'list', 700, -700) end,
      function() call('SPOP', 'set', 1500) end,
      function() call('COPY', 'sorted', 'copy', 'REPLACE') end,
      function() call('RENAME', 'hash', 'copy') call('HSET', 'copy', 1, 1) call('RENAME', 'copy', 'hash') end,
      function() call('SUNIONSTORE', 'set', 'set', 'set') end,
      function() call('HGETALL', 'hash') call('ZPOPMAX', 'sorted', 1200) end,
    }
    for i = 1, ${steps} do
      if i % 40 == 0 then rare[random(#rare)]() else steps[random(#steps)](random(9000)) end
    end`;
  for (let seed = 1; seed <= breadth(2, 8); seed++) {
    expect(await evaluate(fill)).toBe("$-1\r\n");
    for (const [steps, end] of [
      [20, ""],
      [600, ""],
      [60, "call('DEL', 'hash', 'list', 'filter') call('SET', 'text', 1) call('SET', 'sorted', 1)"],
    ] as const) {
      const before = await stateOf(keys);
      expect(await evaluate(`${change(seed, steps)} ${end} ${FULL}`)).toContain(UNDONE);
      expect(await stateOf(keys)).toEqual(before);
      expect(await evaluate(change(seed + 100, steps))).toBe("$-1\r\n");
    }
    await expectNoLeak();
  }
});

describe("a script that is aborted", () => {
  it("for its time in a transaction leaves the writes of the other commands", () => {
    const { client } = start({ busyReplyMs: 1 });
    const code = "redis.call('INCRBY', 'k', 100) while true do local _ = ('x'):rep(1e6) end";
    client.send(["MULTI"], ["INCR", "k"], ["EVAL", code, "0"], ["INCR", "k"], ["EXEC"]);
    expect(client.take()).toMatch(
      /:1\r\n-ERR the script ran for too long.*was undone.*\r\n:2\r\n$/,
    );
  });

  it("for its memory sends no messages or notifications, and aborts no transaction", async () => {
    const { node, client } = start({ keyspaceEvents: "KEA" });
    const [listener, watcher] = [node.connect(), node.connect()];
    listener.raw("PSUBSCRIBE", "*");
    watcher.raw("WATCH", "k");
    const writes = "redis.call('SET', 'k', 1) redis.call('PUBLISH', 'news', 1)";
    expect(client.raw("EVAL", `${writes} ${HUNGRY}`, "0")).toContain(UNDONE);
    await node.runtime.advance(1);
    expect(listener.take()).toBe("");
    watcher.send(["MULTI"], ["GET", "k"], ["EXEC"]);
    expect(watcher.take()).toMatch(/\*1\r\n\$-1\r\n$/);
    client.raw("EVAL", writes, "0");
    await node.runtime.advance(1);
    expect(listener.take()).toMatch(/__keyspace@0__:k.*news/s);
  });

  it("for exceeding maxmemory frees what it has written", () => {
    const { client } = start({ maxMemoryBytes: 1 << 20 });
    const fill = "local s = ('x'):rep(1e4) for i = 1, 1e4 do redis.call('SET', i, s) end";
    expect(client.raw("EVAL", fill, "0")).toMatch(/^-OOM .*was undone/);
    expect(client.run("DBSIZE")).toBe(0);
  });

  it("after a flush says that its writes stay", () => {
    const { client } = start();
    const code = `redis.call('FLUSHDB') redis.call('SET', 'k', 1) ${HUNGRY}`;
    expect(client.raw("EVAL", code, "0")).toContain("what it had written stays");
    expect(client.run("GET", "k")).toBe("1");
  });
});
