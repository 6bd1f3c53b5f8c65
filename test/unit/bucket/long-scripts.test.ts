// A synchronous home with a real table, around a script that is suspended.
import { expect, it } from "vitest";
import { openHome } from "../../../src/bucket/home.ts";
import { loadAt } from "../../../src/bucket/restore.ts";
import { HomeStream } from "../../../src/doors/resp/home-stream.ts";
import { archiveOf } from "../../../src/server/archived-values.ts";
import { Machine } from "../../sim/bucket/machine.ts";
import { SimTable } from "../../sim/bucket/table.ts";
import { TestClient } from "../server/node-under-test.ts";
import { contents, restored, standalone } from "./table/archived-node.ts";

/** The tests stop the node's time long before this loop ends. */
const ENDLESS = "for i = 1, 1e9 do end";

async function start() {
  const client = await standalone({ busyReplyMs: 1 });
  const { world, served } = client;
  const objects = new Map<string, Uint8Array>();
  const machine = new Machine(world, "home", objects);
  machine.store.latencyMs = 0.1;
  const home = await client.finish(
    openHome(machine.bucket, {
      writer: { description: "test" },
      loaded: new SimTable(machine),
      archive: () => archiveOf(served.dispatcher),
      isSynchronous: true,
      retentionMs: 86_400_000,
    }),
  );
  await world.advance(100);
  const disk = { isSaved: undefined, sync: () => home.whenStored() };
  const hold = (stream) => new HomeStream(stream, home);
  served.dispatcher.state.bucket = { home: { output: home, disk, hold }, info: () => [] };
  const connect = () => {
    const stream = new TestClient("127.0.0.1:50001");
    served.accept(stream, true);
    const next = async () => {
      let received = "";
      await client.until(() => (received += stream.take()) !== "");
      return received;
    };
    return { stream, next };
  };
  /** Loads what the bucket has now, in a world of its own. */
  const crash = async () => {
    const other = await standalone();
    const parts: Uint8Array[] = [];
    const { bucket } = new Machine(other.world, "reader", objects);
    await other.finish(loadAt(bucket, { reset() {}, take: (frames) => parts.push(frames) }));
    return restored(other.world, parts);
  };
  return { client, home, connect, crash };
}

it.each([
  ["a key", "redis.call('set', 'inside', 1)"],
  [
    "a search definition",
    "redis.call('set', 'inside', 1) redis.call('ft.dictadd', 'words', 'inside')",
  ],
])("answers earlier writes and BUSY while a script has written %s", async (_, write) => {
  const { home, connect, crash } = await start();
  const [one, other] = [connect(), connect()];
  one.stream.send(["SET", "before", "x".repeat(100_000)], ["EVAL", `${write} ${ENDLESS}`, "0"]);
  expect(await one.next()).toBe("+OK\r\n");
  const copy = await crash();
  expect(await copy.run("STRLEN", "before")).toBe(100_000);
  expect((await contents(copy)).join()).not.toContain("inside");
  other.stream.send(["GET", "inside"], ["SCRIPT", "KILL"]);
  expect(other.stream.take()).toMatch(/^-BUSY .*\r\n-UNKILLABLE /);
  expect(home.statistics).toMatchObject({ lagMs: 0, pendingBytes: 0 });
});

it.each([
  ["a message", "redis.call('publish', 'news', 'text')", "text"],
  ["a long message", "redis.call('publish', 'news', string.rep('long', 1e5))", "longlong"],
  ["a keyspace notification", "", "inside"],
])("sends %s of a long script only when its writes are stored", async (_, publish, text) => {
  const { client, connect, crash } = await start();
  const [writer, subscriber] = [connect(), connect()];
  await client.run("CONFIG", "SET", "notify-keyspace-events", "E$");
  subscriber.stream.send(["SUBSCRIBE", publish === "" ? "__keyevent@0__:set" : "news"]);
  await subscriber.next();
  const script = `redis.call('set', 'inside', 1) ${publish} for i = 1, 9000000 do end`;
  writer.stream.send(["EVAL", script, "0"]);
  expect(client.served.dispatcher.store.changes.isHeld).toBe(true);
  expect(await subscriber.next()).toContain(text);
  expect(await (await crash()).run("EXISTS", "inside")).toBe(1);
});

it("sends the message of a long script at once if the script has not written", async () => {
  const { connect } = await start();
  const [writer, subscriber] = [connect(), connect()];
  subscriber.stream.send(["SUBSCRIBE", "news"]);
  await subscriber.next();
  writer.stream.send(["EVAL", `redis.call('publish', 'news', 'text') ${ENDLESS}`, "0"]);
  expect(await subscriber.next()).toContain("text");
});

it("stores a transaction with a long script as a whole", async () => {
  const { home, connect, crash } = await start();
  const { stream, next } = connect();
  const { slot } = home.head;
  const script = ["EVAL", "redis.call('set', 'b', 1) for i = 1, 9000000 do end", "0"];
  stream.send(["MULTI"], ["SET", "a", "1"], script, ["SET", "c", "1"], ["EXEC"]);
  await next();
  expect(home.head.slot).toBe(slot + 1);
  expect(await (await crash()).run("DBSIZE")).toBe(3);
});
