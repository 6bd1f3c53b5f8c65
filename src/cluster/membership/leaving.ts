/** Takes this node out of its cluster, after it has handed over its data and votes. */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { placeName } from "../placement/member.ts";
import type { Topology } from "../placement/topology.ts";
import type { TopologyKeeper } from "./keeper.ts";
import { rackOf } from "./plans.ts";

export interface LeavingParts {
  readonly ring: {
    readonly keeper: TopologyKeeper;
    readonly topology: Topology;
    readonly isClosed: boolean;
  };
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly log: Logger;
}

/** The interval between checks, and between attempts while another change is in progress, in ms. */
const RETRY_MS = 100;
/** How long a stop may exceed its timeout to deliver the last writes, in ms. */
const REPORT_MS = 5000;

/**
 * Resolves when the other members have all of this node's data. The caller then drains its clients
 * and calls TopologyKeeper.letGo(). Rejects with RingletError RING_REFUSED, LEAVE_TIMEOUT or CLOSED.
 */
export async function handOver(
  { ring, runtime, log }: LeavingParts,
  timeoutMs: number,
): Promise<void> {
  const { keeper } = ring;
  const { self } = ring.topology;
  const until = runtime.monotonic() + timeoutMs;
  const isLeaving = () => keeper.document.change?.goes.includes(self.index) === true;
  let hasBegun = false;
  let waitsFor = "";
  while (!keeper.mayExit) {
    if (ring.isClosed) throw new RingletError("CLOSED", "the node closed before it had left");
    if (hasBegun && !isLeaving()) {
      throw new RingletError(
        "RING_REFUSED",
        "the handover was cancelled, by an operator or by a member without free space, and this node is still a member: see the logs of the other members",
      );
    }
    if (runtime.monotonic() >= until) {
      const state = isLeaving()
        ? "The handover continues. If this member stops, the others copy the remaining data from each other, provided that they are a majority of its replicas and have its last writes. ringlet member status shows what the change waits for"
        : `The handover has not begun (${waitsFor}). If this member stops, remove it with ringlet member remove`;
      throw new RingletError(
        "LEAVE_TIMEOUT",
        `the member has not left after ${timeoutMs} ms. ${state}`,
      );
    }
    try {
      if (!isLeaving()) await askToLeave(ring);
    } catch (error) {
      if (!(error instanceof RingletError) || error.code === "RING_REFUSED") throw error;
      if (waitsFor !== error.message) log.info("Waiting to leave.", { reason: error.message });
      waitsFor = error.message;
    }
    hasBegun = isLeaving();
    await sleep(runtime, RETRY_MS);
  }
}

/** Implements --leave-on-stop. Resolves to false, after a warning, if the node could not leave. */
export async function handOverBeforeStop(
  parts: LeavingParts,
  timeoutMs: number,
  warn: (text: string) => void,
): Promise<boolean> {
  try {
    await handOver(parts, timeoutMs);
    return true;
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    const what =
      error.code === "LEAVE_TIMEOUT"
        ? "Timed out while leaving (--leave-timeout-ms), and stopping"
        : "The member cannot leave the cluster, and is stopping without leaving";
    warn(`${what}: ${error.message}.`);
    await untilReported(parts);
    return false;
  }
}

/** Waits briefly for the step in which this node reports its writes, which no other member can do. */
async function untilReported({ ring, runtime }: LeavingParts): Promise<void> {
  const until = runtime.monotonic() + REPORT_MS;
  const isReporting = () => {
    const { change } = ring.keeper.document;
    return change?.step === "writing" && change.goes.includes(ring.topology.self.index);
  };
  while (!ring.isClosed && isReporting() && runtime.monotonic() < until)
    await sleep(runtime, RETRY_MS);
}

function askToLeave({ keeper, topology: { self } }: LeavingParts["ring"]): Promise<string> {
  // If the cluster knows its number of replicas, the next joining member restores the rack.
  const copies = keeper.document.replicas === undefined ? [] : [rackOf(self)];
  const removes = [placeName(self)];
  return keeper.memberRequests.change({
    adds: [],
    removes,
    refillsRack: true,
    accepts: { copies },
  });
}
