// Tests the writes that wait for a frozen executor while some of their clients give up.
import { expect, it } from "vitest";
import { type Command, startRing } from "./simulated-ring.ts";

/** A plain command, a command for the host, and a transaction. */
const writesOf = (name: string): Command[][] => [
  [["INCR", `${name}:count`]],
  [["JSON.SET", `${name}:json`, "$", `"${"x".repeat(100)}"`]],
  [["MULTI"], ["INCR", `${name}:multi`], ["INCR", `${name}:multi`], ["EXEC"]],
];
const keysOf = (name: string) => ["count", "json", "multi"].map((kind) => `${name}:${kind}`);

it.each([
  ["thaws", 1500, 0],
  // Writes are held back once an executor has been quiet for a while.
  ["is replaced", 6000, 400],
])(
  "writes of closed connections are not sent when their executor %s",
  async (_, freezeMs, quietMs) => {
    const ring = await startRing();
    const [executor, coordinator] = ring.replicasOf("key");
    const names = ["gone", "waiting", "left"];
    const clients = [];
    for (const name of names) {
      for (const writes of writesOf(name))
        clients.push({ name, writes, send: await ring.connect(coordinator!) });
    }
    await ring.ask(coordinator!, ["SET", "key", "1"]);
    await ring.world.advance(500);
    executor!.pause();
    await ring.world.advance(quietMs);
    const replies = clients.map(({ send, writes }) => send(...writes));
    await ring.world.advance(1200);
    for (const { name, send } of clients) if (name !== "waiting") send.close();
    await ring.world.advance(freezeMs - 1200);
    executor!.resume();

    const waited = await ring.finish(Promise.all(replies.slice(3, 6)));
    expect(waited.map((all) => all.at(-1))).toEqual([1, "OK", [1, 2]]);
    await ring.whole();
    const counts = await ring.ask(
      coordinator!,
      ...names.map((name) => ["EXISTS", ...keysOf(name)]),
    );
    expect(counts).toEqual([0, 3, 0]);
  },
);
