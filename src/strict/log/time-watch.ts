/**
 * Compares the time of the strict databases with the clocks of the voters. The leader polls the
 * members, and sends them its last result with each poll. With --strict-clock step, it corrects a
 * large offset on which a majority of the voters agrees.
 */
import { capitalised } from "../../base/capitalised.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import { isLargeOffset, offsetClause, type TimeOffset } from "../../group/status/time-offset.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MemberParts } from "../member-parts.ts";
import type { LogClock } from "./log-clock.ts";
import type { LogWriter } from "./log-writer.ts";
import { AGREE_MS, agreedAmong, POLL_MS, type TimeAnswer, type TimePolls } from "./time-polls.ts";

export interface TimeWatchParts
  extends Pick<MemberParts, "links" | "log" | "machine" | "runtime" | "settings"> {
  readonly clock: LogClock;
  readonly polls: TimePolls;
  readonly writer: LogWriter;
}

interface Poll {
  /** The leader's monotonic time when it sent the poll, in ms. It identifies the poll. */
  readonly id: number;
  /** The time of the strict databases at that moment. */
  readonly time: number;
  /** The offset from the clock of each member that has answered, starting with the leader. */
  readonly offsets: Map<string, number>;
}

/** How long a result is reported, in ms. Without a leader, no newer result replaces it. */
const VALID_MS = 60_000;

export class TimeWatch {
  readonly #parts: TimeWatchParts;
  #poll: Poll | undefined;
  #polledAt = Number.NEGATIVE_INFINITY;
  /** The index of the entry with this leader's last step. Polls pause until it is applied. */
  #stepIndex = 0;
  #offset: TimeOffset | undefined;
  #notedAt = 0;

  constructor(parts: TimeWatchParts) {
    this.#parts = parts;
  }

  /** The last result of a leader. Undefined if there is no recent one. */
  get offset(): TimeOffset | undefined {
    return this.#parts.runtime.monotonic() - this.#notedAt < VALID_MS ? this.#offset : undefined;
  }

  /** `leads` is true if this member leads, and has applied the entries of earlier leaders. */
  tick(raft: Raft, leads: boolean): void {
    const { links, machine, runtime, clock, polls } = this.#parts;
    const time = this.#time();
    if (!leads || !clock.isSet || machine.store === undefined) {
      this.#poll = undefined;
      this.#stepIndex = 0;
      clock.wallErrorMs = undefined;
      return;
    }
    const now = runtime.monotonic();
    const isDue = now - this.#polledAt >= POLL_MS;
    if (this.#poll !== undefined) this.#conclude(raft, this.#poll, isDue);
    if (!isDue || machine.index < this.#stepIndex) return;
    this.#polledAt = now;
    this.#poll = { id: now, time, offsets: new Map([[links.self, time - runtime.now()]]) };
    polls.send(links.up, { poll: now, offset: this.offset });
  }

  answered(from: string, { answers, wall }: TimeAnswer): void {
    const poll = this.#poll;
    if (poll?.id !== answers) return;
    const roundTripMs = this.#time() - poll.time;
    if (Math.abs(roundTripMs) <= POLL_MS)
      poll.offsets.set(from, poll.time + roundTripMs / 2 - wall);
  }

  /** Ends a poll if a majority agrees, or if it is overdue. */
  #conclude(raft: Raft, poll: Poll, isOverdue: boolean): void {
    const { links, machine, clock, writer, log, runtime } = this.#parts;
    const { offsets } = poll;
    const agreed = agreedAmong(raft, offsets);
    if (agreed === undefined && !isOverdue) return;
    this.#poll = undefined;
    // The offsets are out of date if the time has jumped, as it does under fake timers.
    const passedMs = runtime.monotonic() - poll.id;
    if (Math.abs(this.#time() - poll.time - passedMs) > AGREE_MS) return;
    const own = offsets.get(links.self)!;
    const ms = Math.round(agreed ?? own);
    // Without a majority, the clock that is nearest to the time is the likeliest to be right.
    const [nearest] = [...offsets.values()].sort((one, other) => Math.abs(one) - Math.abs(other));
    clock.wallErrorMs = (agreed ?? nearest!) - own;
    if (agreed !== undefined && ms >= -AGREE_MS) clock.isGuess = false;
    if (agreed === undefined) this.note({ ms, obstacle: "no-majority" });
    else if (ms > 0 && machine.logVersion < LOG_VERSION.rewinds) {
      this.note({ ms, obstacle: "log-version" });
    } else if (!this.#mayStep(raft, ms)) this.note({ ms });
    else if (writer.appendStep(raft, -ms)) {
      this.#stepIndex = raft.log.last.index;
      log.warn(
        "The time of the strict databases steps to the clocks of a majority of the voters.",
        {
          stepMs: -ms,
        },
      );
    }
  }

  #mayStep(raft: Raft, ms: number): boolean {
    const { clock, machine, settings } = this.#parts;
    if (isLargeOffset({ ms }) && settings.get("strictClock") === "step") return true;
    // A guess that was too early is corrected as soon as that cannot release a lock.
    return clock.isGuess && !machine.hasAnyVolatile && machine.index === raft.log.last.index;
  }

  /** Records a result of this leader, or of another member. */
  note(offset: TimeOffset): void {
    const { log, runtime } = this.#parts;
    const wasLarge = isLargeOffset(this.#offset);
    this.#offset = offset;
    this.#notedAt = runtime.monotonic();
    if (isLargeOffset(offset) === wasLarge) return;
    const fields = { offsetMs: offset.ms };
    if (wasLarge)
      log.info("The time of the strict databases is near the system clock again.", fields);
    else log.warn(`${capitalised(offsetClause(offset))}.`, fields);
  }

  /** Returns the time that a command would see now. */
  #time(): number {
    const { clock, machine } = this.#parts;
    return clock.read() - machine.rewoundMs;
  }
}
