/**
 * Keeps a member that has just started unready until a probe completes. Behind saturated links, it
 * reaches the other members for moments, and its verdict needs seconds to notice that nothing completes.
 */
import type { Runtime } from "../../base/runtime.ts";
import { type CommandPath, PROMPT_MS } from "./probes.ts";

export interface FirstCommandParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  /** The verdict alone decides once the member has first been ready this many ms ago. */
  readonly limitMs: number;
  paths(): readonly CommandPath[];
  /** Returns true if the member has no other reason to be unready. */
  isReady(): boolean;
  /** Returns true during a pause or a long command, which delay probes on a sound member. */
  isHeldUp(): boolean;
}

export class FirstCommand {
  /** The probed paths of the databases in which no probe has been prompt yet. */
  unproven: readonly CommandPath[] = [];
  readonly #parts: FirstCommandParts;
  #readyAt: number | undefined;
  #isOver = false;
  #firstRound: Promise<void> | undefined;
  #isProbing = false;

  constructor(parts: FirstCommandParts) {
    this.#parts = parts;
  }

  /** Starts the probes if the member is otherwise ready, and waits for their first round. */
  async test(): Promise<void> {
    this.#update();
    if (this.#isOver) return;
    if (this.#firstRound === undefined && this.#parts.isReady()) {
      this.unproven = this.#parts.paths();
      this.#firstRound = this.#probe();
    }
    await this.#firstRound;
  }

  /** Must be called on each tick. */
  tick(): void {
    this.#update();
    if (this.unproven.length !== 0 && !this.#isProbing) void this.#probe();
  }

  #update(): void {
    if (this.#isOver) return;
    const { runtime, limitMs, isReady, isHeldUp } = this.#parts;
    if (this.#readyAt === undefined && isReady()) this.#readyAt = runtime.monotonic();
    if (this.#readyAt === undefined) return;
    if (runtime.monotonic() - this.#readyAt < limitMs && !isHeldUp()) return;
    this.#isOver = true;
    this.unproven = [];
  }

  /** One path is enough for its databases, because the others may fail at every member. */
  #probe(): Promise<void> {
    this.#isProbing = true;
    return new Promise((resolve) => {
      let hasEnded = false;
      const end = (): void => {
        if (hasEnded) return;
        hasEnded = true;
        timer.cancel();
        this.#isProbing = false;
        resolve();
      };
      const timer = this.#parts.runtime.after(PROMPT_MS, end);
      const probes = this.unproven.map(async (path) => {
        if ((await path.probe()) === "failed" || hasEnded) return;
        this.unproven = this.unproven.filter(({ databases }) => databases !== path.databases);
        if (this.unproven.length === 0) end();
      });
      void Promise.all(probes).then(end);
    });
  }
}
