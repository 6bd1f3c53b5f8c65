// Users that are bound to databases, where commands and scripts run on other members.
import { describe, expect, it } from "vitest";
import { connect, MODES } from "./nodes.ts";

describe.each(["a strict cluster", "a sharded ring"] as const)("on %s", (mode) => {
  it("a binding holds in pipelines, scripts, notifications and invalidations", async () => {
    const nodes = await MODES[mode]({ notifyKeyspaceEvents: "KEA" });
    const admin = connect(nodes[0]!).send;
    await admin("ACL SETUSER u on >pw ~* &* +@all db=1 (~public:* +@read +select db=2)");
    await admin("CONFIG SET notify-keyspace-events KEA");
    const selecting = "redis.call('select', ARGV[1]) return redis.call('incr', KEYS[1])";
    for (const [at, node] of nodes.entries()) {
      const { send } = connect(node, "u", "pw");
      expect(await send("GET k")).toMatch(/^NOPERM/);
      await send("SELECT 1");
      const lines = [
        `INCR n${at}`,
        "SELECT 2",
        `INCR n${at}`,
        "SELECT 0",
        "SELECT 1",
        `INCR n${at}`,
      ];
      const replies = await Promise.all(lines.map((line) => send(line)));
      expect(replies.map((reply) => String(reply).split(" ")[0]).join(" ")).toBe(
        "1 OK NOPERM NOPERM OK 2",
      );
      expect(await send("EVAL", selecting, "1", "k", "1")).toBe(at + 1);
      for (const database of ["0", "2"]) {
        expect(await send("EVAL", selecting, "1", "k", database)).toMatch(/NOPERM/);
      }
    }

    const [subscriber, tracker] = [0, 1].map(() => connect(nodes[1]!, "u", "pw"));
    const heard: string[] = [];
    subscriber!.redis.on("pmessage", (_, channel) => heard.push(channel));
    subscriber!.redis.on("message", (_, keys) => heard.push(`invalidate ${keys}`));
    const id = await subscriber!.send("CLIENT ID");
    await subscriber!.redis.psubscribe("__keyspace@*");
    await subscriber!.redis.subscribe("__redis__:invalidate");
    expect(await tracker!.send(`CLIENT TRACKING ON BCAST PREFIX {t} REDIRECT ${id}`)).toBe("OK");
    for (const line of ["SET {t}foreign 1", "SELECT 1", "SET {t}own 1"]) await admin(line);
    await expect
      .poll(() => [...new Set(heard.filter((one) => one.includes("{t}")))].sort())
      .toEqual(["__keyspace@1__:{t}own", "invalidate {t}own"]);
  });
});
