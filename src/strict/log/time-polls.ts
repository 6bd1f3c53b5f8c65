/**
 * Asks other members for their clocks, and answers such polls. Packets are JSON, on a channel of
 * their own.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
import type { TimeOffset } from "../../group/status/time-offset.ts";
import { isAgreed } from "../../raft/configuration.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MemberParts } from "../member-parts.ts";
import type { LogClock } from "./log-clock.ts";

/** The suffix of the channel's name. */
export const TIME_CHANNEL = "\ntime";
/** The interval between polls, in ms. */
export const POLL_MS = 1000;
/** Two clocks agree if they differ by at most this much, in ms. */
export const AGREE_MS = 2000;

export interface TimePoll {
  /** The sender's monotonic time, in ms. It identifies the poll. */
  readonly poll: number;
  readonly offset?: TimeOffset | undefined;
}

export interface TimeAnswer {
  readonly answers: number;
  readonly wall: number;
  /** The member's LogClock, or null if that is not set. */
  readonly clock: {
    readonly time: number;
    readonly rewoundMs: number;
    readonly isGuess: boolean;
  } | null;
}

type Parts = Pick<MemberParts, "fullName" | "links" | "machine" | "runtime">;

export class TimePolls {
  readonly #parts: Parts;
  readonly #clock: LogClock;
  readonly #channel: string;

  constructor(parts: Parts, clock: LogClock) {
    this.#parts = parts;
    this.#clock = clock;
    this.#channel = parts.fullName + TIME_CHANNEL;
  }

  start(
    onOffset: (offset: TimeOffset) => void,
    onAnswer: (from: string, answer: TimeAnswer) => void,
  ): void {
    const { links, machine, runtime } = this.#parts;
    links.onPacket(this.#channel, (from, bytes) => {
      const packet = JSON.parse(latin1(bytes)) as TimePoll | TimeAnswer;
      if ("answers" in packet) return onAnswer(from, packet);
      if (packet.offset !== undefined) onOffset(packet.offset);
      const { isSet, isGuess } = this.#clock;
      const { rewoundMs } = machine;
      const clock = isSet ? { time: this.#clock.read(), rewoundMs, isGuess } : null;
      this.send([from], { answers: packet.poll, wall: runtime.now(), clock });
    });
  }

  send(members: readonly string[], packet: TimePoll | TimeAnswer): void {
    const { links } = this.#parts;
    const bytes = fromLatin1(JSON.stringify(packet));
    for (const member of members) links.send(member, this.#channel, bytes);
    links.flush();
  }
}

/** Returns the first of the members' readings, in ms, with which a majority of the voters agrees. */
export function agreedAmong(raft: Raft, readings: ReadonlyMap<string, number>): number | undefined {
  return [...readings.values()].find((reading) =>
    isAgreed(raft.configuration, (id) => {
      const other = readings.get(nodeOf(id));
      return other !== undefined && Math.abs(other - reading) <= AGREE_MS;
    }),
  );
}
