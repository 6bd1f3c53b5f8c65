// Search together with tickets and keyspace notifications, in each mode.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { issuerOf } from "../../unit/server/tickets/issuer.ts";
import { useMode } from "../helpers/modes.ts";

const issuer = await issuerOf("EdDSA");
const folder = mkdtempSync(join(tmpdir(), "ringlet-search-tickets-"));
const ticketKeysFile = join(folder, "keys.json");
writeFileSync(ticketKeysFile, JSON.stringify({ keys: [issuer.jwk] }));
afterAll(() => rmSync(folder, { recursive: true }));

const run = (client: Redis, line: string) => client.call(...(line.split(" ") as [string]));

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode, {
    notifyKeyspaceEvents: "Eg",
    readConsistency: "dc_quorum",
    writeConsistency: "dc_quorum",
    requirepass: "secret",
    ticketKeys: ticketKeysFile,
  });

  async function withTicket(ringlet: object): Promise<Redis> {
    const password = await issuer.sign({ exp: Date.now() / 1000 + 600, ringlet });
    const client = new Redis({ port: connect(1).options.port!, password, enableReadyCheck: false });
    onTestFinished(() => client.disconnect());
    return client;
  }

  it("a ticket can query the indexes whose prefixes it may read", async () => {
    const admin = connect();
    await run(admin, "FT.CREATE own PREFIX 2 ann:a ann:b SCHEMA t TAG");
    await run(admin, "FT.CREATE shared PREFIX 2 ann: bob: SCHEMA t TAG");
    await run(admin, "FT.CREATE all SCHEMA t TAG");
    await run(admin, "FT.ALIASADD alias own");
    for (const key of ["ann:a", "ann:b", "bob:a"]) await admin.hset(key, "t", "x");
    const ann = await withTicket({ read: ["ann:*"], write: ["ann:*"] });

    const found = String(await run(ann, "FT.SEARCH alias * INKEYS 2 ann:a bob:a"));
    expect(found).toContain("ann:a");
    expect(found).not.toContain("bob:a");
    const [, cursor] = (await run(ann, "FT.AGGREGATE own * WITHCURSOR COUNT 1")) as unknown[];
    const queries = ["SEARCH ? *", "AGGREGATE ? *", "INFO ?", "TAGVALS ? t", "EXPLAIN ? *"];
    await run(admin, "FT.ALIASUPDATE alias shared");
    for (const query of [...queries, "EXPLAINCLI ? *", `CURSOR READ ? ${cursor}`]) {
      await run(ann, `FT.${query.replace("?", "own")}`);
      for (const index of ["shared", "all", "alias"]) {
        await expect(run(ann, `FT.${query.replace("?", index)}`)).rejects.toThrow(/^NOPERM/);
      }
    }
    const hybrid = (index: string) => run(ann, `FT.HYBRID ${index} SEARCH * VSIM @v A`);
    await run(admin, "FT.ALTER own SCHEMA ADD v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2");
    expect(String(await hybrid("own"))).toContain("ann:a");
    await expect(hybrid("shared")).rejects.toThrow(/^NOPERM/);
    for (const line of ["FT._LIST", "FT._DUMP", "FT.DROPINDEX shared", "FT.ALIASDEL alias"]) {
      await expect(run(ann, line)).rejects.toThrow(/^NOPERM/);
    }
    await expect(ann.multi().call("FT.SEARCH", "all", "*").exec()).rejects.toThrow(/EXECABORT/);
    expect(String(await run(connect(1), "FT.SEARCH all *"))).toContain("bob:a");

    const reader = await withTicket({ read: ["ann:*"] });
    await expect(run(reader, "FT.DROPINDEX own")).rejects.toThrow(/^NOPERM/);
    expect(await run(ann, "FT.DROPINDEX own")).toBe("OK");
  });

  it("a ticket that only writes cannot read JSON documents or suggestions", async () => {
    const writer = await withTicket({ write: ["w:*"] });
    await run(writer, 'JSON.MSET w:1 $ {"n":1,"list":[1],"on":true} w:2 $ 2');
    for (const line of [
      "JSON.GET w:1",
      "JSON.MGET w:1 $",
      "JSON.DEBUG MEMORY w:1",
      "JSON.ARRPOP w:1 $.list",
      "JSON.NUMINCRBY w:1 $.n 0",
      "JSON.NUMMULTBY w:1 $.n 1",
      "JSON.TOGGLE w:1 $.on",
      "JSON.MSET w:1 $ 1 other $ 2",
      "FT.SUGGET w:3 a",
    ]) {
      await expect(run(writer, line), line).rejects.toThrow(/^NOPERM/);
    }
  });

  it("FT.DROPINDEX DD notifies subscribers of each deleted document", async () => {
    const [subscriber, client] = [connect(1), connect(1)];
    const deleted: string[] = [];
    await subscriber.on("message", (_, key) => deleted.push(key)).subscribe("__keyevent@0__:del");
    await run(client, "FT.CREATE dropped PREFIX 1 d: SCHEMA t TAG");
    for (const key of ["d:1", "d:2", "kept"]) await client.hset(key, "t", "x");
    await run(client, "FT.DROPINDEX dropped DD");
    await expect.poll(() => deleted.sort()).toEqual(["d:1", "d:2"]);
  });
});
