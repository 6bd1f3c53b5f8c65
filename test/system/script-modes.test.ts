// Scripts as clients see them in each mode.
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { useMode } from "./modes.ts";
import { until } from "./until.ts";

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

  it("does not say that nothing was changed when a script has written", async () => {
    const client = connect();
    const code = "redis.call('SET', KEYS[1], 'written') redis.call('RPUSH', KEYS[1], 'x')";
    const text = await client.eval(code, 1, "half").catch((error: Error) => error.message);
    expect(text).toMatch(/no lists.*earlier writes of the script stay/);
    expect(text).not.toContain("nothing was changed");
    await until(async () => (await client.get("half")) === "written");
    await expect(client.rpush("list", "x")).rejects.toThrow("nothing was changed");
  });
});
