// A cache with a volatile policy must not forget a write that an absent replica has missed.
import { expect, it } from "vitest";
import { QUORUM, SimulatedRing, THREE } from "./simulated-ring.ts";

it("keys that expire or are evicted during an outage do not return without their expiry", async () => {
  const ring = await SimulatedRing.start(THREE, {
    ...QUORUM,
    cache: true,
    hintBytes: 0,
    maxMemoryBytes: 200_000,
    maxMemoryPolicy: "volatile-lru",
  });
  const absent = ring.nodes[2]!;
  const client = await ring.connect(ring.nodes[0]!);
  const keys = ["expired", "evicted", "rewritten"];
  for (const key of keys) await client.run(`SET ${key} valid`);
  await ring.settle();
  await ring.cutOff(absent);
  await client.run("PEXPIRE expired 100");
  await client.run("PEXPIRE evicted 600000");
  await client.run(`SET rewritten ${"x".repeat(500)} PX 600000`);
  await ring.settle(8000);
  for (let i = 0; i < 150; i++) await client.run(`SET ${`page${i}`.padEnd(2000, "x")} 1 PX 20`);
  ring.partition("unblock", absent);
  await ring.whole();
  await ring.settle(2000);
  const reader = await ring.connect(absent);
  for (const key of keys) expect(await reader.run(`TTL ${key}`), key).not.toBe(-1);
});
