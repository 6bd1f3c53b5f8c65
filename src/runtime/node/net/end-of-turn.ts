/**
 * Decides when to flush output: at the end of the event loop turn under load, or immediately when
 * traffic is light.
 */
import type { Runtime } from "../../../base/runtime.ts";
import { afterTurn } from "../after-turn.ts";

/** The maximum number of input chunks per turn for which output is flushed immediately. */
const FEW_CHUNKS = 2;
/**
 * How often to sample the load: after this many chunks in immediate mode, and after this many turns
 * in batching mode.
 */
const LOOK_AFTER_CHUNKS = 16;
const LOOK_AFTER_TURNS = 64;

/**
 * Implements Runtime.endOfTurn() and isLoadLight() for one node. If many chunks arrive in a turn,
 * tasks wait for the end of the turn, so that each peer gets a single write. If only one or two
 * arrive, waiting just adds latency (about 10% for a forwarded request with two clients), so tasks
 * run as soon as their chunk has been handled. A turn is sampled periodically to choose the mode.
 */
export function turnEnds(): Required<Pick<Runtime, "endOfTurn" | "isLoadLight">> {
  let isGathering = false;
  let isLooking = false;
  let untilLook = LOOK_AFTER_CHUNKS;
  let chunks = 0;
  const settled = Promise.resolve();
  const lookEnded = () => {
    isLooking = false;
  };

  /** Counts a chunk, and returns true if output may be flushed immediately. */
  const isLoadLight = (): boolean => {
    if (isGathering) return false;
    if (isLooking) {
      isGathering = ++chunks > FEW_CHUNKS;
      if (isGathering) untilLook = LOOK_AFTER_TURNS;
    } else if (--untilLook === 0) {
      isLooking = true;
      chunks = 1;
      untilLook = LOOK_AFTER_CHUNKS;
      afterTurn(lookEnded);
    }
    return !isGathering;
  };

  const endOfTurn = (task: () => void): void => {
    if (isLoadLight()) {
      // Avoid queueMicrotask(). Node.js creates an async resource for each call, which costs as much
      // as reading a message.
      settled.then(task);
      return;
    }
    afterTurn(task);
    if (--untilLook > 0) return;
    isGathering = false;
    untilLook = 1;
  };

  return { endOfTurn, isLoadLight };
}
