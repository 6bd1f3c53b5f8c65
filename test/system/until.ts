/** Waits until a condition holds. On timeout, throws with the message that `complaint` returns. */
export async function until(
  holds: () => boolean | Promise<boolean>,
  complaint: () => string = () => "it did not come to that",
): Promise<void> {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!(await holds())) {
    if (Date.now() > deadline) throw new Error(complaint());
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** The maximum time that a test waits for a condition. */
const TIMEOUT_MS = 30_000;
