// Tests that old writes which reach a replica during a look never bring back deleted data.

import { expect, it } from "vitest";
import { type Command, startRing } from "./simulated-ring.ts";

const KEYS = Array.from({ length: 100 }, (_, index) => `key${index}`);
/** Large enough to spread the hints over many pages. */
const VALUE = "x".repeat(30_000);

it.each([
  ["RPUSH", "LPOP"],
  ["SET", "GETDEL"],
])("%s followed by %s stays deleted while the executor receives its hints", async (write, take) => {
  const ring = await startRing({ latencyMs: () => 2 });
  const [executor, second, third] = ring.replicasOf("key0");
  const heal = [ring.separate(executor!, second!), ring.separate(executor!, third!)];
  await ring.world.advance(3000);
  for (const key of KEYS) await ring.ask(second!, [write, key, VALUE]);
  const takeAll = KEYS.map((key): Command => [take, key]);
  expect(await ring.ask(second!, ...takeAll)).toEqual(KEYS.map(() => VALUE));

  const clients = [];
  for (const _ of KEYS) clients.push(await ring.connect(executor!));
  for (const reconnect of heal) reconnect();
  let isRunning = true;
  const taken: string[] = [];
  const loops = clients.map(async (send, index) => {
    while (isRunning) {
      const [reply] = await send(takeAll[index]!);
      if (reply === VALUE) taken.push(KEYS[index]!);
    }
  });
  await ring.whole();
  await ring.world.advance(300);
  isRunning = false;
  await ring.finish(Promise.all(loops));
  expect(taken).toEqual([]);
});

it("a quorum read misses no deletion if the deleted write reaches its replica during the look", async () => {
  const delays = new Map<string, number>();
  const ring = await startRing({ latencyMs: (from, to) => delays.get(`${from} ${to}`) ?? 1 });
  const [executor, second, lagging] = ring.replicasOf("key");
  const [writer, reader] = [await ring.connect(executor!), await ring.connect(lagging!)];
  await ring.finish(writer(["SET", "other", "1"]));
  await ring.world.advance(100);
  // The SET arrives after 60 ms, the answer to the look after 70 ms, and the DEL after 85 ms.
  delays.set(`${executor!.host} ${lagging!.host}`, 60);
  delays.set(`${second!.host} ${lagging!.host}`, 40);
  expect(await ring.finish(writer(["SET", "key", "1"]))).toEqual(["OK"]);
  await ring.world.advance(22);
  expect(await ring.finish(writer(["DEL", "key"]))).toEqual([1]);
  expect(await ring.finish(reader(["OBJECT", "ENCODING", "key"]))).toEqual([null]);
});
