// Compares the replies and the bits of Bloom filters with those of Redis 8, in each mode.
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { useMode } from "../helpers/modes.ts";
import { items, record } from "./scenarios.ts";

const RECORDED = new URL("../../fixtures/bloom-replies.json", import.meta.url);

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode, { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" });

  it("replies as Redis does", async () => {
    const replies = await record(connect(1).options.port!);
    expect(replies).toEqual(JSON.parse(readFileSync(RECORDED, "utf8")));
  });

  it("keeps a copy independent of its source", async () => {
    const client = connect();
    await client.call("BF.RESERVE", "{c}source", 0.0001, 10_000);
    await client.call("BF.MADD", "{c}source", ...items("a", 100));
    await client.copy("{c}source", "{c}copy");
    await client.call("BF.ADD", "{c}copy", "new");
    expect(await client.call("BF.MEXISTS", "{c}source", "a1", "new")).toEqual([1, 0]);
    expect(await client.call("BF.MEXISTS", "{c}copy", "a1", "new")).toEqual([1, 1]);
  });

  it("refuses a filter above the limit, and takes no memory for an empty one", async () => {
    const client = connect();
    await expect(client.call("BF.RESERVE", "big", 1e-9, 1e9)).rejects.toThrow(
      "Insufficient memory",
    );
    await client.call("BF.RESERVE", "big", 0.01, 1e9);
    await client.call("BF.ADD", "big", "a");
    expect(await client.call("BF.MEXISTS", "big", "a", "b")).toEqual([1, 0]);
    expect(await client.call("MEMORY", "USAGE", "big")).toBeLessThan(10_000);
  });

  it("takes no other byte for the dot of a command", async () => {
    await expect(connect().call("BF\x0eADD", "dot", "a")).rejects.toThrow("unknown command");
  });
});
