/**
 * Increments and decrements values such as " 5" and "+5", which are numbers for memcached, but not
 * for the operation "count". That operation cannot change, because strict databases replay it from
 * their logs. The new value is therefore stored with compare-and-set.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { counted, type ItemOperation, type ItemOutcome, unsignedOf } from "../../store/items.ts";

type Outcome = ItemOutcome | Promise<ItemOutcome>;
type Count = Extract<ItemOperation, { do: "count" }>;

/** A longer value is no number. */
const MAX_NUMBER_BYTES = 1024;

/** Runs `operation` with `run`, which runs any operation on the same key. */
export function countLoosely(
  operation: Count,
  run: (operation: ItemOperation) => Outcome,
): Outcome {
  return after(run(operation), (first) => {
    if (first.status !== "notANumber") return first;
    return after(run({ do: "read" }), ({ item }) => {
      if (item === undefined || item.value.length > MAX_NUMBER_BYTES) return first;
      const number = unsignedOf(latin1(item.value));
      if (number === undefined) return first;
      const value = fromLatin1(String(counted(number, operation)));
      const { exptime = Math.ceil(item.expiry / 1000), cas = item.cas } = operation;
      const { flags } = item;
      return after(run({ do: "store", mode: "set", flags, exptime, value, cas }), (stored) => {
        if (stored.item !== undefined) return { ...stored, item: { ...stored.item, value } };
        const hasChanged = stored.status === "exists" || stored.status === "missing";
        return hasChanged ? countLoosely(operation, run) : stored;
      });
    });
  });
}

const after = (outcome: Outcome, next: (outcome: ItemOutcome) => Outcome): Outcome =>
  outcome instanceof Promise ? outcome.then(next) : next(outcome);
