/**
 * Compares the time of the strict databases with the clocks of the voters. The leader polls the
 * members, and sends them its last result with each poll. With --strict-clock step, it corrects a
 * large offset on which a majority of the voters agrees.
 *
 * Packets are JSON, on a channel that older releases ignore.
 */
import { capitalised } from "../../base/capitalised.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
import { isLargeOffset, offsetClause, type TimeOffset } from "../../group/status/time-offset.ts";
import { isAgreed } from "../../raft/configuration.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MemberParts } from "../member-parts.ts";
import type { LogClock } from "./log-clock.ts";
import type { LogWriter } from "./log-writer.ts";

/** The suffix of the channel's name. */
export const TIME_CHANNEL = "\ntime";

export interface TimeWatchParts
  extends Pick<MemberParts, "fullName" | "links" | "log" | "machine" | "runtime" | "settings"> {
  readonly clock: LogClock;
  readonly writer: LogWriter;
}

type Packet =
  | { readonly poll: number; readonly offset?: TimeOffset | undefined }
  | { readonly answers: number; readonly wall: number };

interface Poll {
  /** The leader's monotonic time when it sent the poll, in ms. It identifies the poll. */
  readonly id: number;
  /** The time of the strict databases at that moment. */
  readonly time: number;
  /** The offset from the clock of each member that has answered, starting with the leader. */
  readonly offsets: Map<string, number>;
}

/** The interval between polls, and the longest round trip of an answer that counts, in ms. */
const POLL_MS = 1000;
/** Two clocks agree if they differ by at most this much, in ms. */
const AGREE_MS = 2000;
/** How long a result is reported, in ms. A leader of an older release would never replace it. */
const VALID_MS = 60_000;

export class TimeWatch {
  readonly #parts: TimeWatchParts;
  readonly #channel: string;
  #poll: Poll | undefined;
  #polledAt = Number.NEGATIVE_INFINITY;
  /** The index of the entry with this leader's last step. Polls pause until it is applied. */
  #stepIndex = 0;
  #offset: TimeOffset | undefined;
  #notedAt = 0;

  constructor(parts: TimeWatchParts) {
    this.#parts = parts;
    this.#channel = parts.fullName + TIME_CHANNEL;
  }

  /** The last result of a leader. Undefined if there is no recent one. */
  get offset(): TimeOffset | undefined {
    return this.#parts.runtime.monotonic() - this.#notedAt < VALID_MS ? this.#offset : undefined;
  }

  start(): void {
    const { links, runtime } = this.#parts;
    links.onPacket(this.#channel, (from, bytes) => {
      const packet = JSON.parse(latin1(bytes)) as Packet;
      if ("answers" in packet) return this.#answered(from, packet.answers, packet.wall);
      if (packet.offset !== undefined) this.#note(packet.offset);
      this.#send([from], { answers: packet.poll, wall: runtime.now() });
    });
  }

  /** `leads` is true if this member leads, and has applied the entries of earlier leaders. */
  tick(raft: Raft, leads: boolean): void {
    const { links, machine, runtime, clock } = this.#parts;
    if (!leads || machine.store === undefined) {
      this.#poll = undefined;
      this.#stepIndex = 0;
      clock.wallErrorMs = 0;
      return;
    }
    const now = runtime.monotonic();
    const isDue = now - this.#polledAt >= POLL_MS;
    if (this.#poll !== undefined) this.#conclude(raft, this.#poll, isDue);
    if (!isDue || machine.index < this.#stepIndex) return;
    const time = this.#time();
    this.#polledAt = now;
    this.#poll = { id: now, time, offsets: new Map([[links.self, time - runtime.now()]]) };
    this.#send(links.up, { poll: now, offset: this.offset });
  }

  #answered(from: string, id: number, wall: number): void {
    const poll = this.#poll;
    if (poll?.id !== id) return;
    const roundTripMs = this.#time() - poll.time;
    if (Math.abs(roundTripMs) <= POLL_MS)
      poll.offsets.set(from, poll.time + roundTripMs / 2 - wall);
  }

  /** Ends a poll if a majority agrees, or if it is overdue. */
  #conclude(raft: Raft, poll: Poll, isOverdue: boolean): void {
    const { links, machine, clock, settings, writer, log, runtime } = this.#parts;
    const { offsets } = poll;
    const agreed = agreedOffset(raft, offsets);
    if (agreed === undefined && !isOverdue) return;
    this.#poll = undefined;
    // The offsets are out of date if the time has jumped, as it can before the first new entry.
    const passedMs = runtime.monotonic() - poll.id;
    if (Math.abs(this.#time() - poll.time - passedMs) > AGREE_MS) return;
    const own = offsets.get(links.self)!;
    const ms = Math.round(agreed ?? own);
    clock.wallErrorMs = ms - own;
    if (agreed === undefined) this.#note({ ms, obstacle: "no-majority" });
    else if (ms > 0 && machine.logVersion < LOG_VERSION.rewinds) {
      this.#note({ ms, obstacle: "log-version" });
    } else if (!isLargeOffset({ ms }) || settings.get("strictClock") !== "step") this.#note({ ms });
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

  #note(offset: TimeOffset): void {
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
    return Math.max(clock.peek() - machine.rewoundMs, machine.now);
  }

  #send(members: readonly string[], packet: Packet): void {
    const { links } = this.#parts;
    const bytes = fromLatin1(JSON.stringify(packet));
    for (const member of members) links.send(member, this.#channel, bytes);
    links.flush();
  }
}

/** Returns the first offset with which a majority of the voters agrees. */
function agreedOffset(raft: Raft, offsets: ReadonlyMap<string, number>): number | undefined {
  return [...offsets.values()].find((offset) =>
    isAgreed(raft.configuration, (id) => {
      const other = offsets.get(nodeOf(id));
      return other !== undefined && Math.abs(other - offset) <= AGREE_MS;
    }),
  );
}
