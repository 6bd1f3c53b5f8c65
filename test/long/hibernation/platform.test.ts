// Real hibernation: workerd drops an idle object after 10 s, and constructs it again for an event.
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { ioredisOptions } from "../../../src/adapters/node-adapters.ts";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { POLL, RawClient, startWorker } from "./harness.ts";

it("an object hibernates with open sockets, and wakes on a message and on an alarm", async (context) => {
  const worker = await startWorker(context);
  onTestFinished(() => worker.stop());
  const urlOf = (name: string) => `ws://${worker.address}/real/${name}/client`;

  // The clients connect one after another, because workerd does not hibernate an object that has
  // accepted two WebSockets at the same time.
  const redis = new Redis({ ...ioredisOptions(urlOf("a"), { password: "secret" }), db: 3 });
  await redis.ping();
  const subscriber = redis.duplicate();
  await subscriber.ping();
  const edge = await createNode({ role: "edge", connect: urlOf("a"), password: "secret" });
  onTestFinished(async () => {
    redis.disconnect();
    subscriber.disconnect();
    await edge.close();
  });
  const events: string[] = [];
  for (const client of [redis, subscriber]) client.on("close", () => events.push("close"));
  subscriber.on("message", (_, message) => events.push(message));
  await subscriber.subscribe("news");
  await redis.set("kept", "yes");
  await edge.execute(["INCR", "n"]);
  const followed = edge.follow({ prefix: "n" });
  await followed.ready;
  edge.onState((state) => events.push(state));
  const pinging = await RawClient.open(urlOf("a"), "AUTH secret");

  const listener = await RawClient.open(
    urlOf("b"),
    "AUTH secret",
    "CONFIG SET notify-keyspace-events Ex",
    "SET brief x PX 15000",
    "SUBSCRIBE __keyevent@0__:expired",
  );
  await expect.poll(() => worker.status(), POLL).toEqual({ timers: 0, constructed: ["a", "b"] });
  for (let i = 0; i < 6; i++) {
    await sleep(2000);
    pinging.socket.send("ping");
  }
  expect(await listener.take(/brief/)).toBe("*3 $7 message $22 __keyevent@0__:expired $5 brief ");
  await expect.poll(() => pinging.texts).toEqual(Array(6).fill("pong"));
  expect((await worker.status()).constructed).toEqual(["a", "b", "b"]);

  expect(await redis.publish("news", "awake")).toBe(1);
  expect((await worker.status()).constructed).toEqual(["a", "b", "b", "a"]);
  expect(await redis.get("kept")).toBe("yes");
  expect(await edge.execute(["INCR", "n"])).toBe(2);
  await expect.poll(() => Buffer.from(followed.get("n")!).toString()).toBe("2");
  await expect.poll(() => events).toEqual(["awake"]);
});
