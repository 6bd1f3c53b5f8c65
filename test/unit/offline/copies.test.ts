/** Compares a page's copy with the server after commands that change keys in unusual ways. */
import { describe, expect, it } from "vitest";
import type { OfflinePage } from "../../../src/offline/page-api.ts";
import { read, Stage } from "./stage.ts";

/** Commands, and a read whose reply they change. Words are separated by spaces. */
const STEPS: readonly (readonly [commands: string, check: string])[] = [
  ["MSET a:s 1 b:s 2; RENAME b:s a:s", "GET a:s"],
  ["RENAME a:s b:s", "EXISTS a:s"],
  ["COPY b:s a:s", "GET a:s"],
  ["MOVE a:s 1", "EXISTS a:s"],
  ["SELECT 1; COPY a:s a:t DB 0; SELECT 0", "GET a:t"],
  ["SWAPDB 0 1", "MGET a:s a:t"],
  ["SWAPDB 1 0", "MGET a:s a:t"],
  ["FLUSHDB; SET a:s 3", "MGET a:s a:t"],
  ["FLUSHALL ASYNC", "EXISTS a:s"],
  ["SADD b:set 1 2 3; SUNIONSTORE a:set b:set", "SCARD a:set"],
  ["SMOVE a:set b:set 1", "SCARD a:set"],
  ["SINTERSTORE a:set b:none", "EXISTS a:set"],
  ["SORT b:set STORE a:list", "LRANGE a:list 0 -1"],
  ["LMOVE a:list b:list LEFT LEFT", "LRANGE a:list 0 -1"],
  ["LMOVE a:list a:list LEFT RIGHT", "LRANGE a:list 0 -1"],
  ["GEOADD b:geo 13 38 x 14 38 y; ZRANGESTORE a:geo b:geo 0 -1", "GEOHASH a:geo x y"],
  ["GEOSEARCHSTORE a:geo b:geo FROMMEMBER x BYRADIUS 1 km", "ZCARD a:geo"],
  ["PFADD b:hll 1 2 3; PFMERGE a:hll b:hll", "PFCOUNT a:hll"],
  ["PFADD a:hll 4", "PFCOUNT a:hll"],
  ["SETBIT b:bits 100 1; BITOP NOT a:bits b:bits", "BITCOUNT a:bits"],
  ["BITFIELD a:bits SET u8 0 0", "BITCOUNT a:bits"],
  ["HSET a:h f 1 g 2; HPEXPIREAT a:h 4000000000000 FIELDS 1 f", "HPEXPIRETIME a:h FIELDS 2 f g"],
  ["HPERSIST a:h FIELDS 1 f", "HPEXPIRETIME a:h FIELDS 2 f g"],
  ["PEXPIREAT a:h 4000000000000", "PEXPIRETIME a:h"],
  ["PERSIST a:h", "PEXPIRETIME a:h"],
  ["XGROUP CREATE a:x g 0 MKSTREAM", "XINFO GROUPS a:x"],
  ["XADD a:x 1-1 f v; XADD a:x 2-1 f v", "XRANGE a:x - +"],
  ["XGROUP CREATE a:x h 0", "XINFO GROUPS a:x"],
  ["XREADGROUP GROUP g c STREAMS a:x >", "XPENDING a:x g"],
  ["XCLAIM a:x g d 0 2-1", "XPENDING a:x g"],
  ["XACK a:x g 1-1", "XPENDING a:x g"],
  ["XGROUP SETID a:x h 1-1", "XINFO GROUPS a:x"],
  ["XGROUP CREATECONSUMER a:x h e", "XINFO GROUPS a:x"],
  ["XGROUP DESTROY a:x h", "XINFO GROUPS a:x"],
  ["XSETID a:x 9-9", "XINFO GROUPS a:x"],
];

/** Returns the strings and numbers of a reply, so that RESP2 and RESP3 replies can be compared. */
const flat = (reply: unknown): string[] =>
  reply instanceof Map || Array.isArray(reply) ? [...reply].flatMap(flat) : [String(reply)];

function expectEqual(stage: Stage, page: OfflinePage, check: string, after: string): void {
  const words = check.split(" ");
  expect(flat(read(page, ...words)), after).toEqual(flat(stage.server(...words)));
}

describe("a page's copy", () => {
  it.each(["online", "offline"])("equals the server's after changes while %s", async (state) => {
    const stage = new Stage();
    const browser = stage.browser();
    let { page } = await stage.online(browser);
    for (const [commands, check] of STEPS) {
      if (state === "offline") await stage.run(page.close());
      for (const command of commands.split("; ")) stage.server(...command.split(" "));
      if (state === "offline") ({ page } = await stage.online(browser));
      await stage.world.advance(100);
      expectEqual(stage, page, check, commands);
    }
  });

  it.each(["ü€:", "a[1]?*\\:", "\0\r\n"])("has the keys of the prefix %j", async (prefix) => {
    const stage = new Stage();
    const bytes = Buffer.from(prefix).toString("latin1");
    stage.server("MSET", `${bytes}\xff`, 1, "a1xy:", 1);
    const { page } = await stage.online(stage.browser(), { prefixes: prefix });
    const key = (last: number) => Uint8Array.of(...Buffer.from(prefix), last);
    stage.server("MSET", `${bytes}\xfe`, 2, "a1xy:z", 1);
    await stage.run(page.execute(["INCR", key(0xff)]));
    await stage.run(page.synced());
    expect(page.read(["MGET", key(0xff), key(0xfe)], { as: "text" })).toEqual(["2", "2"]);
    expect([read(page, "DBSIZE"), stage.server("GET", `${bytes}\xff`)]).toEqual([2, "2"]);
  });
});
