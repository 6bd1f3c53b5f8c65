/**
 * Translates the commands on a counter or a HyperLogLog into writes and observations, for
 * last-write.ts. Each amount that is added to a counter or assigned to it is a different power of
 * two, so the counter's value shows exactly which amounts it contains.
 */
import { type KeyContents, pairsOf } from "./contents.ts";
import type { KeyWrites, Observation, Violation, Write } from "./last-write.ts";
import type { Step } from "./steps.ts";

const PRESENT = "included";
const EVERYTHING = () => true;

export class CounterHistory {
  readonly writes: Write[] = [];
  readonly observations: Observation[] = [];

  constructor(steps: readonly Step[]) {
    for (const step of steps) if (step.outcome !== "fail") this.#translate(step);
  }

  final({ value }: KeyContents): Observation {
    const counters = typeof value === "string" ? [["", value] as const] : pairsOf(value);
    const elements = new Map(counters.flatMap(([name, total]) => amountsIn(name, Number(total))));
    return { step: undefined, elements, covers: EVERYTHING };
  }

  #translate(step: Step): void {
    const [name = "", , first = "", second = ""] = step.command;
    const [counter, amount] =
      name.startsWith("H") || name === "ZREM"
        ? [first, second]
        : name.startsWith("Z")
          ? [second, first]
          : ["", first];
    const own = `${counter}+${amount}`;
    const isOfCounter = (other: string) => other.startsWith(`${counter}+`);
    const write = (target: Write["target"], value: string | null, more?: Partial<Write>) =>
      this.writes.push({ step, target, value, isCertain: true, ...more });
    if (name === "DEL") write(EVERYTHING, null);
    else if (name === "PEXPIRE")
      write(EVERYTHING, null, { delayMs: Number(first), isCertain: false });
    else if (name === "HDEL" || name === "ZREM")
      write(isOfCounter, null, { isCertain: step.reply === 1 });
    else if (name === "SET" || name === "HSET" || name === "ZADD") {
      write((other) => isOfCounter(other) && other !== own, null);
      write(own, PRESENT);
    } else if (name === "PFADD") write(own, PRESENT, { isIncrement: true });
    else if (name === "INCR") write(`+#${step.id}`, PRESENT, { isIncrement: true });
    else if (name.includes("INCRBY")) {
      write(own, PRESENT, { isIncrement: true });
      if (step.outcome !== "ok") return;
      const elements = new Map(amountsIn(counter, Number(step.reply)));
      this.observations.push({ step, elements, covers: isOfCounter });
    }
  }
}

/** Splits a total into powers of two. Anything that remains becomes an amount that nobody added. */
function amountsIn(counter: string, total: number): [string, string][] {
  const amounts: number[] = [];
  let rest = total;
  for (let amount = 2 ** 52; amount >= 0.5; amount /= 2) {
    if (rest < amount) continue;
    amounts.push(amount);
    rest -= amount;
  }
  if (rest !== 0) amounts.push(rest);
  return amounts.map((amount) => [`${counter}+${amount}`, PRESENT]);
}

/** Checks a key whose final value only says how many of its increments or elements it contains. */
export function checkCount(writes: KeyWrites, count: number): Violation | undefined {
  const can = (value: string | null) =>
    writes.names.filter((name) => writes.explain(name, value).possible.length > 0).length;
  const least = writes.names.length - can(null);
  const most = can(PRESENT);
  if (count >= least && count <= most) return undefined;
  const steps = writes.names.flatMap((name) => writes.of(name).map(({ step }) => step));
  return { text: `the final count is ${count}, but must be between ${least} and ${most}`, steps };
}
