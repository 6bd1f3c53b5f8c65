/** The timeout of a ready() call that polls. It ends on the real clock or a fake one. */
import { afterFakeTime } from "../../base/application-time.ts";
import { nodeRuntime } from "./node-runtime.ts";

/** Runs `poll`, which can ask whether `timeoutMs` has passed. */
export async function withReadyTimeout(
  timeoutMs: number,
  poll: (isLate: () => boolean) => Promise<void>,
): Promise<void> {
  let endsAt = nodeRuntime.monotonic() + timeoutMs;
  const fakeTimer = afterFakeTime(nodeRuntime, timeoutMs, () => {
    endsAt = 0;
  });
  try {
    await poll(() => nodeRuntime.monotonic() >= endsAt);
  } finally {
    fakeTimer?.cancel();
  }
}
