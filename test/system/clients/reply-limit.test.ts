/** Replies beyond --output-limit, which a short request can ask for, in every mode. */
import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { useMode } from "../helpers/modes.ts";

/** A value exceeds the 192 KiB parts of a long reply, and the limit exceeds a strict step of 1 MiB. */
const VALUE = "v".repeat(breadth(300, 1024) * 1024);
const LIMIT = 4 * VALUE.length;
/** The number of values in a reply of many gigabytes. */
const MANY = breadth(20_000, 50_000);
const TOO_LONG = `its reply is longer than ${LIMIT} bytes`;
/** A ring may reach the limit of a frame between members first. */
const ANY_LIMIT = /its reply is longer than \d+ bytes/;
const times = (count: number, word: string): string[] => Array(count).fill(word);

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode, { outputLimit: LIMIT });

  it("refuses a reply above the limit, and sends one below it", async () => {
    const client = connect(1);
    await client.set("big", VALUE);
    await client.hset("hash", "field", VALUE);
    await expect(client.mget(times(5, "big"))).rejects.toThrow(TOO_LONG);
    await expect(client.hmget("hash", ...times(5, "field"))).rejects.toThrow(TOO_LONG);
    const script = "return redis.call('MGET', unpack(KEYS))";
    await expect(client.eval(script, 5, ...times(5, "big"))).rejects.toThrow(TOO_LONG);
    expect(await client.mget(times(3, "big"))).toHaveLength(3);
    expect(await client.hmget("hash", ...times(3, "field"))).toHaveLength(3);
  });

  it("refuses replies of many gigabytes without collecting them", async () => {
    const client = connect(1);
    await client.set("big", VALUE);
    await client.hset("hash", "field", VALUE);
    const commands = [
      ["MGET", ...times(MANY, "big")],
      ["HMGET", "hash", ...times(MANY, "field")],
      ["HRANDFIELD", "hash", `-${MANY}`, "WITHVALUES"],
    ];
    if (mode !== "ring") {
      await client.sadd("set", VALUE);
      await client.zadd("zset", 1, VALUE);
      await client.rpush("list", ...times(MANY, "ig"));
      await client.xadd("stream", "*", "field", VALUE);
      commands.push(
        ["HGETEX", "hash", "FIELDS", `${MANY}`, ...times(MANY, "field")],
        ["SRANDMEMBER", "set", `-${MANY}`],
        ["ZRANDMEMBER", "zset", `-${MANY}`],
        ["SORT", "list", "BY", "nosort", "GET", "b*"],
        ["XREAD", "STREAMS", ...times(1000, "stream"), ...times(1000, "0")],
        ["XREAD", "STREAMS", ...times(5000, "stream"), ...times(5000, "0")],
      );
    }
    for (const [name, ...args] of commands) {
      await expect(client.call(name!, ...args), name).rejects.toThrow(ANY_LIMIT);
    }
    expect(await client.strlen("big")).toBe(VALUE.length);
  });

  // The shorter transaction arrives in one piece, which takes another path.
  it.each([500, 5000])(
    "limits %i replies of a transaction together, and runs its writes",
    async (reads) => {
      const client = connect(1);
      await client.del("{t}count");
      await client.set("{t}big", VALUE);
      const transaction = client.multi();
      for (let left = reads; left > 0; left--) transaction.get("{t}big");
      const replies = (await transaction.incr("{t}count").exec())!;
      expect(replies.filter(([, value]) => value === VALUE)).toHaveLength(3);
      expect(replies[3]![0]!.message).toContain(TOO_LONG);
      expect(replies.at(-1)).toEqual([null, 1]);
    },
  );

  it("refuses KEYS above the limit, and lists keys again afterwards", async () => {
    const client = connect(1);
    // KEYS lists 1000 keys in a step.
    const keys = Array.from(
      { length: breadth(1500, 5000) },
      (_, index) => `${index}:${"k".repeat(1000)}`,
    );
    await client.mset(keys.flatMap((key) => [key, 1]));
    await expect(client.keys("*")).rejects.toThrow(TOO_LONG);
    expect(await client.keys("7:*")).toEqual([keys[7]]);
  });

  if (mode !== "strict") return;

  it("has the same effect at members with different limits", async () => {
    const [small, large] = [connect(0), connect(1)];
    await large.config("SET", "client-output-buffer-limit", "normal 0 0 0");
    await small.hset("shared", "field", VALUE);
    await small.sadd(
      "drawn",
      ...Array.from({ length: 50 }, (_, index) => `${index}${VALUE.slice(0, 10_000)}`),
    );
    await small
      .multi()
      .call("HGETEX", "shared", "EX", 1000, "FIELDS", 5, ...times(5, "field"))
      .srandmember("drawn", -1000)
      .spop("drawn", 25)
      .exec();
    const stateAt = async (client: typeof small) => [
      await client.call("HEXPIRETIME", "shared", "FIELDS", 1, "field"),
      (await client.smembers("drawn")).map((member) => Number.parseInt(member, 10)).sort(),
    ];
    const state = await stateAt(small);
    expect(state[0]).not.toEqual([-1]);
    expect(await stateAt(large)).toEqual(state);
  });
});
