// Records when the machine that runs the test has stalled or was overloaded. Clients and members then
// miss their time limits through no fault of the product.
import type { Connections } from "./clients/connections.ts";
import type { Member } from "./member.ts";

const TICK_MS = 100;
/** A pause of the test's own process counts as a stall from this length on. */
const STALL_MS = 1000;
/** The machine is overloaded if a member waits for a processor for this share of a period. */
const OVERLOAD_SHARE = 0.7;
const OVERLOAD_PERIOD_MS = 3000;

export function watchMachine(connections: Connections, members: readonly Member[]): void {
  const { stalls, overloads } = connections.history;
  let tickedAt = performance.now();
  connections.every(TICK_MS, () => {
    const now = performance.now();
    if (now - tickedAt >= STALL_MS) stalls.push({ began: tickedAt, ended: now });
    tickedAt = now;
  });

  const sample = () => ({
    at: performance.now(),
    waits: members.map((member) => member.processorWaitMs()),
  });
  let previous = sample();
  connections.every(OVERLOAD_PERIOD_MS, () => {
    const current = sample();
    const longest = Math.max(...current.waits.map((ms, index) => ms - previous.waits[index]!));
    if (longest >= OVERLOAD_SHARE * (current.at - previous.at)) {
      overloads.push({ began: previous.at, ended: current.at });
    }
    previous = current;
  });
}
