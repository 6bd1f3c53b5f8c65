// Counts the failures of commands that run through the host or in a batch, in the same metrics as the
// failures of commands that the kernel coordinates.

import { RingletError } from "../../base/errors.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import { runKernelOf } from "./batches/run-kernel.ts";
import type { RingContext } from "./ring-context.ts";

const UNANSWERED: ReadonlySet<string> = new Set(["NO_QUORUM", "OUTCOME_UNKNOWN", "NO_ANSWER"]);

/** Timers can fire this much before the monotonic clock reaches their time, in ms. */
const TIMER_SLACK_MS = 2;

/** Counts a command that has failed with `error`. `deadline` is a Runtime.monotonic() time. */
export function countFailure(
  { runtime, store }: RingContext,
  error: unknown,
  deadline: number,
): void {
  if (!(error instanceof RingletError) || !UNANSWERED.has(error.code)) return;
  const kernel = runKernelOf(store);
  const isExpired = runtime.monotonic() + TIMER_SLACK_MS >= deadline;
  const isRefused = !isExpired && error.code === "NO_QUORUM" && !error.message.endsWith(UNKNOWN);
  kernel.addToCounter(isRefused ? RING_COUNTER.quorumsRefused : RING_COUNTER.slotsFailed, 1);
  if (isExpired) kernel.addToCounter(RING_COUNTER.slotsExpired, 1);
}
