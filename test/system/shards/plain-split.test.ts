// Plain clients while a shard is split.
import { expect, it } from "vitest";
import { until } from "../helpers/until.ts";
import { connect, isBlocked } from "./plain-client.ts";
import { HIGH, LOW } from "./sharded-cluster.ts";
import { addSpares, atRest, shardCommand, startOneShard } from "./splitting.ts";

it("writes, waits, watches, scans and caches go on through a split, without an error", async () => {
  const { members } = await addSpares(await startOneShard(1, [], []));
  const keys = Array.from({ length: 300 }, (_, index) => `doc${index}`);
  const setup = await connect(members[0]!);
  await setup.send(
    "FT.CREATE docs PREFIX 1 doc SCHEMA n NUMERIC",
    ...keys.map((key) => `HSET ${key} n 1`),
  );
  const series: string = await setup.ask("RINGLET RESUME");
  const numbered = [`RINGLET ONCE 1 INCR ${LOW}once`, `RINGLET ONCE 2 INCR ${HIGH}once`];
  await setup.send(...numbered);
  let isSplit = false;

  const atEach = members.map(async (member, at) => {
    const open = () => connect(member);
    const [writer, reader, scanner, cache] = [
      await open(),
      await open(),
      await open(),
      await open(),
    ];
    const perTag = await Promise.all(
      [LOW, HIGH].map(async (tag) => {
        const [blocked, kept, changed] = [await open(), await open(), await open()];
        const name = `${tag}${at}`;
        blocked.begin(`BLPOP ${name}jobs 0`);
        await kept.send(`SET ${name}kept 1`, `WATCH ${name}kept ${name}missing`);
        await changed.send(`WATCH ${name}changed`);
        return { name, blocked, kept, changed };
      }),
    );
    await isBlocked(member, 2);
    await cache.send("HELLO 3", "CLIENT TRACKING ON BCAST PREFIX late");
    let [cursor, scanned]: [string, string[]] = await scanner.ask("SCAN 0 MATCH doc*");
    const load = async () => {
      for (let count = 1; !isSplit; count++) {
        const replies = await Promise.all([
          writer.send(`INCR ${LOW}${at}`, `INCR ${HIGH}${at}`, `GET ${HIGH}${at}`),
          reader.send(`EXISTS ${keys.slice(0, 20).join(" ")}`, "FT.SEARCH docs * LIMIT 0 0"),
        ]);
        const text = String(count);
        expect(replies.flat()).toEqual([
          ...[`:${text}\r\n`, `:${text}\r\n`, `$${text.length}\r\n${text}\r\n`],
          ...[":20\r\n", "*1\r\n:300\r\n"],
        ]);
      }
    };
    const check = async () => {
      while (cursor !== "0") {
        const [next, found]: [string, string[]] = await scanner.ask(`SCAN ${cursor} MATCH doc*`);
        [cursor, scanned] = [next, [...scanned, ...found]];
      }
      expect(new Set(scanned)).toEqual(new Set(keys));
      for (const { name, blocked, kept, changed } of perTag) {
        await writer.send(`RPUSH ${name}jobs job`, `SET ${name}changed 1`, `DEL ${name}changed`);
        expect(await blocked.next()).toEqual([`${name}jobs`, "job"]);
        const transaction = ["MULTI", `INCR ${name}kept`, "EXEC"];
        expect((await kept.send(...transaction)).at(-1)).toBe("*1\r\n:2\r\n");
        expect((await changed.send(...transaction)).at(-1)).toBe("*-1\r\n");
        const late = `late${name}`;
        await until(async () => {
          await writer.send(`SET ${late} 1`);
          return JSON.stringify(await cache.next()).includes(late);
        });
      }
    };
    return { load, check };
  });
  const clients = await Promise.all(atEach);
  const split = async () => {
    try {
      expect(await shardCommand(members[0]!, "split", "0")).toMatchObject({ code: 0 });
      expect((await atRest(members[0]!)).all).toHaveLength(2);
    } finally {
      isSplit = true;
    }
  };
  await Promise.all([split(), ...clients.map(({ load }) => load())]);
  for (const { check } of clients) await check();
  const resumed = await connect(members[1]!);
  expect(await resumed.ask(["RINGLET", "RESUME", series])).toBe(series);
  expect(await resumed.send(...numbered, `RINGLET ONCE 3 INCR ${HIGH}once`)).toEqual([
    ":1\r\n",
    ":1\r\n",
    ":2\r\n",
  ]);
});
