/** Cheap event loop turns for the simulator, which needs one after each simulated event. */

/** The number of setImmediate() callbacks that are scheduled at a time. */
const TURNS_AHEAD = 64;

/**
 * Returns a function that resolves once all pending microtasks have run and unhandled rejections
 * have been reported. That is the case between any two setImmediate() callbacks, even in the same
 * event loop iteration. The callbacks are scheduled in batches, because a full iteration costs as
 * much as a simulated event.
 */
export function eventLoopTurns(): () => Promise<void> {
  const waiting: (() => void)[] = [];
  let coming = 0;
  const turn = () => {
    coming--;
    waiting.shift()?.();
  };
  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (waiting.length <= coming) return;
      for (let i = 0; i < TURNS_AHEAD; i++) setImmediate(turn);
      coming += TURNS_AHEAD;
    });
}
