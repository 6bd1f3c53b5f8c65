// GEOSHAPE fields, FT.PROFILE and FT.MGET through node-redis, in each mode and protocol.
import { createClient } from "redis";
import { describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { useMode } from "../helpers/modes.ts";

const QUERY = "@area:[CONTAINS $place]";
const PLACE = "POINT (8.54 47.37)";

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  // Every strict member runs a query in the same way.
  const members = { standalone: 1, strict: breadth(1, 3), ring: 3 }[mode];
  const levels = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const connect = useMode(mode, levels, members);

  it("finds and profiles shapes in RESP2, RESP3, transactions and scripts", async () => {
    const admin = connect();
    await admin.call("FT.CREATE", "i", "PAYLOAD_FIELD", "name", "SCHEMA", "area", "GEOSHAPE");
    await admin.hset("in", { name: "Zurich", area: "POLYGON ((8 47, 9 47, 9 48, 8 48, 8 47))" });
    await admin.hset("out", { name: "Paris", area: "POLYGON ((2 48, 3 48, 3 49, 2 49, 2 48))" });

    for (const RESP of [2, 3] as const) {
      const socket = { host: "127.0.0.1", port: connect(RESP - 1).options.port! };
      const client = await createClient({ socket, RESP }).connect();
      onTestFinished(() => client.destroy());
      const reply = await client.ft.profileSearch("i", QUERY, { PARAMS: { place: PLACE } });
      expect(reply.results).toMatchObject({ total: 1, documents: [{ id: "in" }] });
      expect(String(reply.profile)).toMatch(/Type,GEO-SHAPE,Time,[\d.e-]+,Counter,1,/);
    }

    // A script on a ring reads only the member's own replica, which may not have every write yet.
    if (mode === "ring") {
      await admin.call("RINGLET", "CONSISTENCY", "DC_ONE");
      await expect.poll(() => admin.eval("return redis.call('FT.SEARCH', 'i', '*')[1]", 0)).toBe(2);
    }
    const options = ["WITHPAYLOADS", "NOCONTENT", "PARAMS", 2, "place", PLACE];
    const words = ["i", "SEARCH", "QUERY", QUERY, ...options];
    const script = "return redis.call('FT.PROFILE', unpack(ARGV))[1]";
    expect(await admin.eval(script, 0, ...words)).toEqual([1, "in", "Zurich"]);
    const transaction = admin.multi().call("FT.PROFILE", words).call("FT.MGET", "i", "out", "none");
    expect(String(await transaction.exec())).toMatch(/Zurich.*Iterators profile.*name,Paris/);
  });
});
