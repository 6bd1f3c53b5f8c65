/**
 * Waits until a condition holds. On timeout, throws with the message that `complaint` returns, or
 * else with the source of the condition.
 */
export async function until(
  holds: () => boolean | Promise<boolean>,
  complaint: () => string = () => `timed out waiting for ${holds}`,
): Promise<void> {
  const start = Date.now();
  while (!(await holds())) {
    const waitedMs = Date.now() - start;
    if (waitedMs > TIMEOUT_MS) throw new Error(complaint());
    // Most checks send a request, so a long wait checks less often.
    const pauseMs = Math.min(Math.max(waitedMs / 10, 20), 100);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** The maximum time that a test waits for a condition. */
const TIMEOUT_MS = 30_000;
