// Finds the keys that the steps of a long command change, for keyspace notifications. Each step is
// observed separately, because other clients may write to the same keys between two steps.

import type { LongReply, LongWork, Steps } from "../../store/slices/steps.ts";
import type { KeyChange, ObservedKey } from "./observed-key.ts";

type Report = (changes: ReadonlyMap<ObservedKey, KeyChange>) => void;

export class ObservedWork implements LongWork {
  readonly #work: LongWork;
  readonly #keys: readonly ObservedKey[];
  readonly #report: Report;

  /** `report` receives the last change of each key when the work has succeeded. */
  constructor(work: LongWork, keys: readonly ObservedKey[], report: Report) {
    this.#work = work;
    this.#keys = keys;
    this.#report = report;
    for (const key of keys) key.detach();
  }

  get heldBytes(): number {
    return this.#work.heldBytes ?? 0;
  }

  get isPressed(): boolean {
    return this.#work.isPressed === true;
  }

  *steps(reply: LongReply): Steps {
    const steps = this.#work.steps(reply);
    const changes = new Map<ObservedKey, KeyChange>();
    try {
      for (;;) {
        for (const key of this.#keys) key.restart();
        const step = steps.next();
        for (const key of this.#keys) if (key.hasChanged) changes.set(key, key.snapshot());
        if (step.done) break;
        yield step.value;
      }
    } finally {
      steps.return();
    }
    this.#report(changes);
  }
}
