/**
 * Checks one key against the rule that, for each element, the write with the newest stamp wins.
 * Every merge rule is expressed in these terms: DEL removes all elements, an add of one type removes
 * the elements of other types, and each increment of a counter is an element.
 *
 * What a read returns for an element, including its absence, must be the result of some write that
 * is not certainly older than another write which the read had to see. Only certain orderings are
 * used, so every reported problem is a real violation.
 */
import { describeStep, follows, type Step, type Timing } from "./steps.ts";

/** The effect of a step on one element, or on all elements that match a condition. */
export interface Write {
  readonly step: Step;
  readonly target: string | ((name: string) => boolean);
  /** The new value. Null for a removal, and undefined if the value is not known. */
  readonly value: string | null | undefined;
  /** True if the step has this effect whenever it is acknowledged. */
  readonly isCertain: boolean;
  /** The value that the step reported as replaced or removed. */
  readonly replaces?: string;
  /** For a removal whose victims are unknown, the maximum number of elements that it removes. */
  readonly limit?: number;
  /** For an expiry, the time between the step and the removal, in ms. */
  readonly delayMs?: number;
  /** True for an increment. A reset discards even later increments that did not see the reset. */
  readonly isIncrement?: boolean;
  /** True for a change of a field's expiry, which does not undo a write that it did not see. */
  readonly isFieldExpiry?: boolean;
}

/** The elements that a read returned. */
export interface Observation {
  /** Undefined for the final read, which sees every durable write. */
  readonly step: Step | undefined;
  readonly elements: ReadonlyMap<string, string>;
  /** Returns true if the read would have returned an element with this name. */
  readonly covers: (name: string) => boolean;
}

export interface Violation {
  readonly text: string;
  readonly steps: readonly (Step | undefined)[];
}

export class KeyWrites {
  readonly #timing: Timing;
  readonly #named = new Map<string, Write[]>();
  readonly #unnamed: Write[] = [];

  constructor(writes: readonly Write[], timing: Timing) {
    this.#timing = timing;
    for (const write of writes) {
      const { target } = write;
      if (typeof target !== "string") this.#unnamed.push(write);
      else if (this.#named.has(target)) this.#named.get(target)!.push(write);
      else this.#named.set(target, [write]);
    }
  }

  /** Returns the writes that may affect an element. */
  of(name: string): Write[] {
    const matches = ({ target }: Write) => typeof target !== "string" && target(name);
    return [...(this.#named.get(name) ?? []), ...this.#unnamed.filter(matches)];
  }

  /** The names of all elements that were written. */
  get names(): string[] {
    return [...this.#named.keys()];
  }

  /** Returns the first violation in an observation. */
  check({ step, elements, covers }: Observation): Violation | undefined {
    const reader = step === undefined ? "the final read" : describeStep(step);
    const unexplained: Violation[] = [];
    const blindRemovals = new Set<Write>();
    for (const name of new Set([...this.names.filter(covers), ...elements.keys()])) {
      const value = elements.get(name) ?? null;
      const { possible, newer } = this.explain(name, value, step);
      if (possible.some((write) => write?.limit === undefined)) continue;
      const seen = value === null ? `lacks ${name}` : `has ${name} = ${value}`;
      const why =
        newer === undefined ? "which nobody wrote" : `despite ${describeStep(newer.step)}`;
      const steps = [newer?.step, step, ...this.of(name).map((write) => write.step)];
      const violation = { text: `${reader} ${seen}, ${why}`, steps };
      if (possible.length === 0) return violation;
      unexplained.push(violation);
      for (const write of possible) blindRemovals.add(write!);
    }
    const removable = [...blindRemovals].reduce((sum, { limit }) => sum + limit!, 0);
    return unexplained[removable];
  }

  /**
   * Returns the writes that can have left `value` for a read, where undefined stands for the initial
   * absence of the element. `newer` is a write that rules out one of the other candidates.
   */
  explain(
    name: string,
    value: string | null,
    reader?: Step,
  ): { possible: (Write | undefined)[]; newer: Write | undefined } {
    const timing = this.#timing;
    const all = this.of(name);
    const mustSee = all.filter(
      ({ step, isCertain }) =>
        isCertain && (reader === undefined ? timing.isDurable(step) : timing.sees(reader, step)),
    );
    const writers = all.filter((write) =>
      write.value === undefined ? value !== null : write.value === value,
    );
    const isOnlyWriter = writers.length === 1;
    let newer = value === null ? mustSee.find((write) => write.value !== null) : undefined;
    const possible: (Write | undefined)[] =
      value === null && newer === undefined ? [undefined] : [];
    for (const write of writers) {
      if (reader !== undefined && isTooLate(write.step, reader)) continue;
      const winner = mustSee.find(
        (other) =>
          other.step !== write.step &&
          ((isOnlyWriter && other.replaces === value) || this.#isOlder(write, other, all)),
      );
      if (winner === undefined) possible.push(write);
      else newer = winner;
    }
    return { possible, newer };
  }

  #isOlder(write: Write, other: Write, all: readonly Write[]): boolean {
    const timing = this.#timing;
    const { delayMs = 0 } = write;
    const isInTime = timing.precedes(write.step, other.step, delayMs - (other.delayMs ?? 0));
    const isSeen = timing.sees(other.step, write.step);
    if (other.isIncrement === true) return isSeen && delayMs === 0;
    if (other.isFieldExpiry === true) {
      // The expiry belongs to the value that its side held, which is known if there was only one.
      const values = all.filter(
        (one) => !one.isFieldExpiry && one.value !== null && !isTooLate(one.step, other.step),
      );
      if (write.value === null || values.length > 1) return isSeen;
    }
    return isInTime || (isSeen && delayMs === 0);
  }
}

function isTooLate(write: Step, reader: Step): boolean {
  return write.invokedMs > reader.endedMs! || follows(write, reader);
}
