/**
 * Assembles the outcome of one entry from the parts in the committed log. Several members may have
 * run the scripts, and parts may be repeated. All members see the same parts in the same order, so
 * they all choose the same run: the first one, unless it is still incomplete when another one comes
 * that explicitly replaces it, or that is repeatable.
 */
import { type OutcomePart, PART, scriptsIn } from "./outcome.ts";

export class LoggedOutcome {
  /** Of the run that counts. */
  parts: OutcomePart[] = [];
  /** Positions in the entry of the long scripts whose runners were lost. They are not run again. */
  readonly abandoned = new Set<number>();
  /** How many scripts have ended in these parts. */
  endedScripts = 0;
  /** When the last part was committed, in ms of Runtime.monotonic(). */
  heardAt = 0;
  /** The runner has reported that it no longer has the run, because it was restarted. */
  isDropped = false;

  /** Undefined until a first part has been accepted. */
  get latest(): OutcomePart | undefined {
    return this.parts.at(-1);
  }

  get isComplete(): boolean {
    return this.has(PART.last);
  }

  /** Whether the latest part has a flag of PART. */
  has(flag: number): boolean {
    return ((this.latest?.flags ?? 0) & flag) !== 0;
  }

  /** The scripts that a run which replaces the present one must not run. */
  get abandonedIfReplaced(): ReadonlySet<number> {
    if (!this.has(PART.long)) return this.abandoned;
    return new Set([...this.abandoned, this.endedScripts]);
  }

  add(part: OutcomePart, now: number): void {
    if (this.isComplete) return;
    const run = this.latest?.run ?? 0;
    if (part.run === run) {
      if (part.number !== this.parts.length) return;
      this.parts.push(part);
    } else {
      const mayReplace = part.replaces === run || (part.flags & PART.repeatable) !== 0;
      if (part.number !== 0 || !mayReplace) return;
      for (const script of this.abandonedIfReplaced) this.abandoned.add(script);
      this.parts = [part];
      this.endedScripts = 0;
      this.isDropped = false;
    }
    if (this.isComplete) return;
    this.endedScripts += scriptsIn([part]).filter(({ reply }) => reply !== undefined).length;
    this.heardAt = now;
  }
}
