// Scripts as clients see them in each mode.
import { createConnection } from "node:net";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { encodeRequest } from "../../unit/store/harness.ts";
import { useMode } from "../helpers/modes.ts";
import { until } from "../helpers/until.ts";

/** Collects what MONITOR shows of scripts at any of the clients' members. */
async function monitorScripts(clients: readonly Redis[]): Promise<string[][]> {
  const seen: string[][] = [];
  for (const client of clients) {
    const monitor = await client.monitor();
    onTestFinished(() => monitor.disconnect());
    monitor.on("monitor", (_time, words: string[], source: string, database: string) => {
      if (source === "lua") seen.push([database, ...words]);
    });
  }
  return seen;
}

/**
 * Runs scripts that publish to their own connection. Inline commands take the host's path in some
 * modes, and encoded commands take the fast paths.
 */
async function expectReplyFirst({ options }: Redis, channel: string): Promise<void> {
  const socket = createConnection({ host: options.host, port: options.port! });
  onTestFinished(() => void socket.destroy());
  let text = "";
  socket.setEncoding("latin1").on("data", (part) => {
    text += part;
  });
  socket.write(`HELLO 3\r\nSUBSCRIBE ${channel}\r\n`);
  await until(() => text.includes(channel));
  const inline = (words: string[]) =>
    `${words[0]} ${words
      .slice(1)
      .map((word) => `"${word}"`)
      .join(" ")}\r\n`;
  // After OBJECT, a Raft leader replies only when the outcome is committed, as it does for a slow script.
  for (const more of ["", "redis.call('OBJECT', 'ENCODING', KEYS[1])"]) {
    const code = `redis.call('INCR', KEYS[1]) redis.call('PUBLISH', '${channel}', 'sent') ${more} return 'replied'`;
    const call = ["EVAL", code, "1", "k"];
    for (const commands of [[call], [["GET", "k"], call], [["MULTI"], call, ["EXEC"]]]) {
      for (const encode of [inline, encodeRequest]) {
        text = "";
        socket.write(commands.map((words) => encode(words)).join(""));
        await until(
          () => text.includes("sent") && text.includes("replied"),
          () => `received only ${JSON.stringify(text)}`,
        );
        expect(text).toMatch(/replied.*sent/s);
      }
    }
  }
}

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode);
  const members = mode === "standalone" ? [0] : [0, 1, 2];

  it("MONITOR shows the commands of a script at the member that runs it", async () => {
    const seen = await monitorScripts(members.map(connect));
    const code = "redis.call('set', KEYS[1], 1) return redis.call('get', KEYS[1])";
    expect(await connect().eval(code, 1, "shown")).toBe("1");
    await until(() => seen.length >= 2);
    expect(seen).toEqual([
      ["0", "set", "shown", "1"],
      ["0", "get", "shown"],
    ]);
  });

  it("WAIT and WAITAOF reply at once in a script", async () => {
    const code = "return { redis.call('WAIT', 1, 0), redis.call('WAITAOF', 0, 1, 0) }";
    await expect.poll(() => connect().eval(code, 0).catch(String)).toEqual([0, [0, 0]]);
  });

  it("a script's message to its own client follows the reply", async () => {
    for (const member of members) await expectReplyFirst(connect(member), `own${member}`);
  });

  it("SCRIPT EXISTS finds a script after EVAL on every member", async () => {
    for (const [i, client] of members.map(connect).entries()) {
      const script = `return redis.sha1hex(ARGV[1]) -- ${i}`;
      const digest = (await client.eval(script, 1, "k", script)) as string;
      expect(await client.script("EXISTS", digest)).toEqual([1]);
    }
  });

  it("no member runs a script after SCRIPT FLUSH", async () => {
    const clients = members.map(connect);
    for (const flushing of clients) {
      const digest = (await flushing.script(
        "LOAD",
        "return redis.call('INCR', KEYS[1])",
      )) as string;
      const keys = ["a", "b", "c", "d", "e", "f"];
      for (const key of keys) await flushing.evalsha(digest, 1, key);
      expect(await flushing.script("FLUSH")).toBe("OK");
      for (const client of clients) {
        for (const key of keys) {
          await expect(client.evalsha(digest, 1, key)).rejects.toThrow(/^NOSCRIPT/);
        }
      }
    }
  });
});

describe("strict shards", () => {
  const connect = useMode("strict", { strictShards: true });

  it("a script's message to its own client follows the reply", async () => {
    for (const member of [0, 1, 2]) await expectReplyFirst(connect(member), `own${member}`);
  });
});

describe("a ring with a search index", () => {
  const connect = useMode("ring");

  it("undoes a script that changes an index, also in the index that the script has read", async () => {
    const client = connect();
    await client.call("FT.CREATE", "i", "SCHEMA", "f", "TAG");
    await client.hset("doc", "f", "old");
    const finds = async (at: Redis, tag: string) =>
      String(await at.call("FT.SEARCH", "i", `@f:{${tag}}`, "NOCONTENT")).includes("doc");
    expect(await finds(client, "old")).toBe(true);
    await client.call("RINGLET", "CONSISTENCY", "DC_ONE");
    const code = `redis.call('HSET', KEYS[1], 'f', 'new')
      assert(redis.call('FT.SEARCH', 'i', '@f:{new}')[1] == 1)
      redis.call('FT.DROPINDEX', 'i')`;
    await expect(client.eval(code, 1, "doc")).rejects.toThrow(/change indexes.*was undone/);
    for (const member of [0, 1, 2]) {
      const other = connect(member);
      await other.call("RINGLET", "CONSISTENCY", "DC_ONE");
      expect(await finds(other, "new")).toBe(false);
    }
    expect(await finds(client, "old")).toBe(true);
  });
});

describe("a ring that has not switched to all types", () => {
  const connect = useMode("ring", { formatUpgrade: "postpone" });

  it("refuses the new types in scripts, and functions", async () => {
    const client = connect();
    for (const call of ["'SADD', KEYS[1], 1", "'ZCARD', KEYS[1]", "'XADD', KEYS[1], '*', 'f', 1"]) {
      // The second call would use what the first has cached about the command.
      const code = `redis.pcall(${call}) return redis.call(${call})`;
      await expect(client.eval(code, 1, "new")).rejects.toThrow("until it has switched");
    }
    expect(await client.exists("new")).toBe(0);
    await expect(client.function("FLUSH")).rejects.toThrow("no functions until it has switched");
  });

  it("undoes a script that ends with the refusal", async () => {
    const client = connect();
    const code = "redis.call('HSET', KEYS[1], 'f', 1) redis.call('RPUSH', KEYS[2], 'x')";
    await expect(client.eval(code, 2, "undone", "list")).rejects.toThrow(/no lists.*was undone/);
    expect(await client.exists("undone")).toBe(0);
  });

  it("does not say that nothing was changed when a script has written", async () => {
    const client = connect();
    const code = "redis.call('SET', KEYS[1], 'written') return redis.pcall('RPUSH', KEYS[1], 'x')";
    const text = await client.eval(code, 1, "half").catch((error: Error) => error.message);
    expect(text).toMatch(/no lists.*earlier writes of the script stay/);
    expect(text).not.toContain("nothing was changed");
    await until(async () => (await client.get("half")) === "written");
    await expect(client.rpush("list", "x")).rejects.toThrow("nothing was changed");
  });
});
