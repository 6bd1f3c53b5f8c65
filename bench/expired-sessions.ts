// Measures the memory that expired sessions leave on a ring member while another member is down.

import { setTimeout as sleep } from "node:timers/promises";
import type { Processes } from "./processes.ts";
import { evenRacks, untilLatestFormat, withRing } from "./ring-servers.ts";
import type { Goal } from "./section.ts";
import { ask } from "./servers.ts";

const SESSIONS = 500;
const VALUE = "v".repeat(4000);
const LIMIT_BYTES = 200;
/** Enough for the expiry, the grace period and a pass over the table. */
const WAIT_MS = 10_000;

export function expiredSessionGoal(processes: Processes): Promise<Goal> {
  return withRing(processes, { racks: evenRacks(3), level: "dc_quorum" }, async (nodes) => {
    await untilLatestFormat(nodes);
    await nodes[2]!.stop();
    const { port } = nodes[0]!;
    const used = async () => Number(/used_memory:(\d+)/.exec(await ask(port, "INFO memory"))![1]);
    const before = await used();
    for (let n = 0; n < SESSIONS; n++) {
      await ask(port, `SET session:${n} ${VALUE}`);
      const reply = await ask(port, `EXPIRE session:${n} 1`);
      if (reply !== ":1") throw new Error(`EXPIRE replied ${reply}`);
    }
    await sleep(WAIT_MS);
    const bytes = ((await used()) - before) / SESSIONS;
    return {
      what: "memory for an expired session of 4 kB in a ring, bytes",
      value: bytes.toFixed(0),
      limit: `≤ ${LIMIT_BYTES}`,
      met: bytes <= LIMIT_BYTES,
    };
  });
}
