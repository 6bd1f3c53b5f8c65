// At a quorum level, KEYS and SCAN list the keys that GET finds, although one replica has missed writes.
import { expect, it } from "vitest";
import { FakeCluster, SIX_MEMBERS } from "../fake-cluster.ts";
import { QUORUM, SimulatedRing, THREE } from "../simulated-ring.ts";

type Client = { run(line: string): Promise<unknown> };

const named = (prefix: string) => Array.from({ length: 30 }, (_, i) => `${prefix}:${i}`);

async function scanAll(client: Client): Promise<string[]> {
  const keys: string[] = [];
  let cursor = "0";
  do {
    const page = (await client.run(`SCAN ${cursor} COUNT 7`)) as [string, string[]];
    cursor = page[0];
    keys.push(...page[1]);
  } while (cursor !== "0");
  return keys.sort();
}

const keysOf = async (client: Client) => ((await client.run("KEYS *")) as string[]).sort();

it("KEYS and SCAN list each key once, and fail without a quorum", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [behind, ...others] = ring.nodes;
  const [reader, writer] = [await ring.connect(behind!), await ring.connect(others.at(-1)!)];
  for (const key of [...named("kept"), ...named("deleted")]) await writer.run(`SET ${key} 1`);
  await ring.settle();
  for (const list of [keysOf, scanAll])
    expect(await list(reader)).toEqual([...named("kept"), ...named("deleted")].sort());

  await ring.cutOff(behind!);
  for (const key of named("new")) expect(await writer.run(`SET ${key} 1`)).toBe("OK");
  for (const key of named("deleted")) expect(await writer.run(`DEL ${key}`)).toBe(1);
  const expected = [...named("kept"), ...named("new")].sort();
  for (const list of [keysOf, scanAll]) expect(await list(writer)).toEqual(expected);
  expect(await reader.run("KEYS *")).toEqual({ error: expect.any(String) });
  expect(await reader.run("SCAN 0")).toEqual({ error: expect.any(String) });
});

it.each([
  ["KEYS", keysOf],
  ["SCAN", scanAll],
])("%s on a replica that has missed writes agrees with GET", async (_, list) => {
  const cluster = new FakeCluster({ members: SIX_MEMBERS });
  const stale = cluster.node(0);
  const writer = cluster.node(5);
  for (const key of named("deleted")) await writer.run("DC_QUORUM", "set", key, "1");
  cluster.stop(0);
  for (const key of named("new")) await writer.run("DC_QUORUM", "set", key, "1");
  for (const key of named("deleted")) await writer.run("DC_QUORUM", "del", key);
  for (const index of [1, 2, 3, 4, 5]) cluster.heal(0, index);
  const at = (level: "DC_ONE" | "DC_QUORUM") => ({
    run: (line: string) => {
      const [name, ...args] = line.split(" ");
      return stale.run(level, name!.toLowerCase(), ...args);
    },
  });
  const expected = named("new").sort();
  expect(await list(at("DC_ONE"))).not.toEqual(expected);
  expect([...new Set(await list(at("DC_QUORUM")))]).toEqual(expected);
});
