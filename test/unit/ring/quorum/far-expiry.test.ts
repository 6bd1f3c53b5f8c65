// Expiry times from 2^45 ms on are stored in a compact form, which frames carry unchanged.
import { expect, it } from "vitest";
import { QUORUM, SIX, SimulatedRing } from "../simulated-ring.ts";

it("every member returns the TTL of a key that expires in the far future", async () => {
  const ring = await SimulatedRing.start(SIX, QUORUM);
  const seconds = 2 ** 40;
  await (await ring.connect(ring.nodes[0]!)).run(`SET key value EX ${seconds}`);
  for (const node of ring.nodes) {
    const client = await ring.connect(node);
    expect(await client.run("TTL key")).toBeCloseTo(seconds, -1);
    expect(await client.run("PTTL key")).toBeCloseTo(seconds * 1000, -4);
  }
});
