// Replaces the members of a simulated ring over and over, while clients write through each new one.
import { expect } from "vitest";
import { MAX_GONE } from "../../../../src/cluster/membership/document.ts";
import { QUORUM, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { replace, ringOf } from "./changing-ring.ts";

/** Three members, a joining one, and the indexes that rest. */
const MAX_INDEXES = 12;

/** Checks that no write is lost, and that the metadata and a counter stay bounded. */
export async function expectBoundedAfter(replacements: number): Promise<void> {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  for (let n = 1; n <= replacements; n++) {
    // The first member outlives several holders of each other index. Addresses are recycled too.
    const old = ring.nodes[n % 25 === 0 ? 0 : 1]!;
    const heir = await replace(ring, old, `10.1.0.${1 + (n % 101)}`, n % 5 === 0);
    const client = await ring.connect(heir);
    expect(await client.run("INCR counter")).toBe(n);
    expect(await client.run("HINCRBY hash field 2")).toBe(2 * n);
    expect(await client.run(`SET last ${n} GET`)).toBe(n === 1 ? null : String(n - 1));
    expect(await client.run(`RPUSH list ${n}`, "LTRIM list -2 -1", "LINDEX list -1")).toBe(`${n}`);
    client.close();
  }
  for (const node of ring.nodes) {
    const { keeper, members } = ringOf(node);
    const client = await ring.connect(node);
    expect(keeper.document.next).toBeLessThanOrEqual(MAX_INDEXES);
    expect(JSON.stringify(keeper.document).length).toBeLessThan(8000);
    expect(members.membership.table.size).toBeLessThanOrEqual(THREE.length + MAX_GONE);
    expect(await client.run("GET counter")).toBe(String(replacements));
    expect(await client.run("MEMORY USAGE counter")).toBeLessThan(640);
  }
}
