/** Offline pages receive the changed elements of a large collection, and not the whole key. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { Ledger } from "../../../src/offline/ledger.ts";
import { PageKernel } from "../../../src/offline/page-kernel.ts";
import { breadth } from "../../breadth.ts";
import { KEYS, randomWrite } from "../server/offline/random-writes.ts";
import { read, Stage } from "./stage.ts";

const SIZE = 4000;
const elements = (element: (at: number) => string[]) =>
  Array.from({ length: SIZE }, (_, at) => element(at)).flat();

/** Returns the strings and numbers of a reply, so that RESP2 and RESP3 replies can be compared. */
const flat = (reply: unknown): string[] =>
  reply instanceof Map || reply instanceof Set || Array.isArray(reply)
    ? [...reply].flatMap(flat)
    : [String(reply)];

/** Returns a function for the number of bytes that the server has sent since its last call. */
function meter(stage: Stage): () => number {
  const total = () =>
    Number(/total_net_output_bytes:(\d+)/.exec(stage.server("INFO", "stats") as string)![1]);
  const [first, second] = [total(), total()];
  let last = second;
  return () => {
    const before = last;
    last = total();
    return last - before - (second - first);
  };
}

afterEach(() => void vi.restoreAllMocks());

describe("a page with a large collection", () => {
  it.each([
    [
      "HSET",
      elements((at) => [`f${at}`, "1"]),
      "HINCRBY a:k f7 1",
      "HINCRBY a:k f7 10",
      "HGET a:k f7",
      "12",
    ],
    [
      "SADD",
      elements((at) => [`m${at}`]),
      "SADD a:k theirs",
      "SADD a:k mine",
      "SCARD a:k",
      `${SIZE + 2}`,
    ],
    [
      "ZADD",
      elements((at) => ["1", `m${at}`]),
      "ZINCRBY a:k 1 m7",
      "ZINCRBY a:k 10 m7",
      "ZSCORE a:k m7",
      "12",
    ],
    [
      "RPUSH",
      elements((at) => [`i${at}`]),
      "RPUSH a:k theirs",
      "RPUSH a:k mine",
      "LRANGE a:k -2 -1",
      "theirs,mine",
    ],
  ])(
    "of %s receives one element, below its pending writes",
    async (name, all, theirs, mine, check, expected) => {
      const stage = new Stage();
      stage.server(name, "a:k", ...all);
      const browser = stage.browser();
      let { page } = await stage.online(browser);
      const sent = meter(stage);
      const shown = () => flat(read(page, ...check.split(" "))).join();
      // The page's write stays pending, because the server refuses it for now.
      stage.refuseWrites(true);
      await stage.run(page.execute(mine.split(" ")));
      await stage.world.advance(100);
      stage.refuseWrites(false);
      sent();
      stage.server(...theirs.split(" "));
      stage.refuseWrites(true);
      await stage.world.advance(60);
      expect([shown(), page.pending]).toEqual([expected, 1]);
      expect(sent()).toBeLessThan(600);
      stage.refuseWrites(false);
      await stage.run(page.synced());
      expect(shown()).toBe(expected);
      // The stored key has the server's digest, so a new connection does not receive it again.
      await stage.run(page.close());
      ({ page } = await stage.online(browser));
      expect(shown()).toBe(expected);
      expect(sent()).toBeLessThan(3000);
    },
  );

  it("keeps a key and its fields until the server deletes them, although its own clock has passed their expiry", async () => {
    const stage = new Stage();
    stage.server("HSET", "a:k", ...elements((at) => [`f${at}`, "1"]));
    stage.server("HPEXPIRE", "a:k", 200, "FIELDS", 1, "f1");
    stage.server("PEXPIRE", "a:k", 200);
    const { page, process } = await stage.online(stage.browser());
    process.clock.jump(stage.world.nowMs, 400);
    expect(read(page, "EXISTS", "a:k")).toBe(0);
    stage.server("HPERSIST", "a:k", "FIELDS", 1, "f1");
    stage.server("PERSIST", "a:k");
    await stage.world.advance(100);
    expect([read(page, "HLEN", "a:k"), read(page, "PTTL", "a:k")]).toEqual([SIZE, -1]);
  });

  it("rewrites the key at a bounded rate, and still receives every change", async () => {
    const stage = new Stage();
    stage.server("RPUSH", "a:k", ...elements((at) => [`${at}`.padEnd(500, "-")]));
    const { page } = await stage.online(stage.browser());
    const rewrites = vi.spyOn(PageKernel.prototype, "patch");
    for (let round = 0; round < 100; round++) {
      stage.server("RPUSH", "a:k", round);
      await stage.world.advance(10);
    }
    await stage.until(() => read(page, "LLEN", "a:k") === SIZE + 100);
    expect(rewrites.mock.calls.length).toBeLessThan(8);
  });

  it("receives the key again if it cannot apply a patch", async () => {
    const stage = new Stage();
    stage.server("SADD", "a:k", ...elements((at) => [`m${at}`]));
    const commits = vi.spyOn(Ledger.prototype, "commit");
    const { page } = await stage.online(stage.browser());
    (commits.mock.contexts[0] as Ledger).keys.delete("a:k");
    stage.server("SADD", "a:k", "new");
    await stage.until(() => read(page, "SCARD", "a:k") === SIZE + 1);
  });
});

const READS: Readonly<Record<string, readonly string[]>> = {
  hash: ["HGETALL"],
  set: ["SMEMBERS"],
  zset: ["ZRANGE", "0", "-1"],
  list: ["LRANGE", "0", "-1"],
  stream: ["XRANGE", "-", "+"],
  string: ["GET"],
};

it("a page equals the server under random writes", { timeout: 600_000 }, async () => {
  const stage = new Stage();
  const { page } = await stage.online(stage.browser());
  const patches = vi.spyOn(PageKernel.prototype, "patch");
  for (let round = 0; round < breadth(120, 3000); round++) {
    for (const words of randomWrite(round)) if (words[0] !== "EVAL") stage.server(...words);
    await stage.world.advance(round % 20 === 19 ? 2000 : 30);
    if (round % 20 !== 19) continue;
    for (const key of KEYS.filter((name) => name.startsWith("a:"))) {
      const type = stage.server("TYPE", key) as string;
      const [name = "PEXPIRETIME", ...rest] = READS[type] ?? [];
      const [ours, theirs] = [read(page, name, key, ...rest), stage.server(name, key, ...rest)].map(
        (reply) => (type === "hash" || type === "set" ? flat(reply).sort() : flat(reply)).join(),
      );
      expect(ours, `round ${round}: ${key}`).toBe(theirs);
    }
  }
  expect(patches).toHaveBeenCalled();
});
