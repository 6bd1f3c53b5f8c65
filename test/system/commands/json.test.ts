// JSON commands as clients see them in each mode.
import { describe, expect, it } from "vitest";
import { useMode } from "../helpers/modes.ts";
import { until } from "../helpers/until.ts";

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const quorums = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const connect = useMode(mode, { notifyKeyspaceEvents: "Kd", ...quorums });

  it("loses no update when clients of all members change one document", async () => {
    const clients = [0, 1, 2].map(connect);
    await connect().call("JSON.SET", "shared", "$", '{"n":9007199254740993,"log":[]}');
    const updates = clients.map(async (client) => {
      for (let i = 0; i < 20; i++) {
        await client.call("JSON.NUMINCRBY", "shared", "$.n", 1);
        await client.call("JSON.ARRAPPEND", "shared", "$.log", i);
      }
    });
    await Promise.all(updates);
    for (const client of clients) {
      expect(await client.call("JSON.GET", "shared", "n")).toBe("9007199254741053");
      expect(await client.call("JSON.ARRLEN", "shared", "log")).toBe(60);
      expect(await client.call("JSON.DEBUG", "MEMORY", "shared", "n")).toBe(16);
    }
  });

  it("runs the commands in transactions and scripts", async () => {
    await connect(1)
      .multi()
      .call("JSON.SET", "doc", "$", "[1]")
      .call("JSON.DEL", "doc")
      .call("JSON.SET", "doc", "$", '{"z":1}')
      .expire("doc", 1000)
      .call("JSON.SET", "doc", "$.z", "0")
      .exec();
    const script = `redis.call('JSON.MERGE', KEYS[1], '$', cjson.encode({a = 2}))
      return {redis.call('JSON.OBJKEYS', KEYS[1]), redis.pcall('JSON.GET', KEYS[1], 'x').err}`;
    expect(await connect(2).eval(script, 1, "doc")).toEqual([
      ["z", "a"],
      "ERR Path 'x' does not exist",
    ]);
    expect(await connect().call("JSON.GET", "doc")).toBe('{"z":0,"a":2}');
    expect(await connect().ttl("doc")).toBeGreaterThan(0);
  });

  it("notifies subscribers of changes only", async () => {
    const [subscriber, client] = [connect(1), connect(1)];
    const events: string[] = [];
    await subscriber.on("message", (_, event) => events.push(event)).subscribe("__keyspace@0__:e");
    await client.call("JSON.SET", "e", "$", '{"on":true}');
    await client.call("JSON.SET", "e", "$", "1", "NX");
    await client.call("JSON.ARRPOP", "e", "$.on");
    await client.call("JSON.TOGGLE", "e", "$.on");
    await client.call("JSON.FORGET", "e");
    await until(() => events.includes("json.del"));
    expect(events).toEqual(["json.set", "json.toggle", "json.del"]);
  });
});
