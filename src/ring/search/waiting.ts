/** Lets a search command, which runs in steps, wait for other members. */
import type { Work } from "../../search/source.ts";

/** Suspends the work until a promise has settled. Transactions and scripts cannot do this. */
export function* awaited<Result>(promise: Promise<Result>): Work<Result> {
  let outcome!: PromiseSettledResult<Result>;
  const over = Promise.allSettled([promise]).then(([settled]) => {
    outcome = settled;
  });
  yield {
    over,
    finish() {
      throw new Error("a search that waits for other members cannot run without interruption");
    },
  };
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}
