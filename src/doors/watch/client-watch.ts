/**
 * Detects that the commands of network clients have been delayed, so that a command does not run
 * after its client has given up and has sent newer commands to another member.
 *
 * A stall of this process shows as a gap between two ticks. The input that has arrived meanwhile is
 * older than it looks, and the end of a connection becomes visible only after that input. So each
 * stream is first checked: it is read until it is quiet, and nothing of it runs. After an
 * outage of the network, each stream is checked when its next input arrives.
 */
import { PauseDetector, type PauseWatch } from "../../base/pause-detector.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { DELAY_MS, type NetworkOutages } from "./network-outages.ts";
import { type StreamWatch, WatchedStream } from "./watched-stream.ts";

const TICK_MS = 250;
/** The interval at which checks advance, in ms. The event loop reads all sockets in each step. */
const STEP_MS = 15;
/** New connections are checked until this many steps have passed without one. */
const STEPS_WITHOUT_CONNECTION = 3;
/** The listen backlog is empty after this many steps, even if clients continue to connect. */
const MAX_BACKLOG_STEPS = 60;
/** The most input that the checks of all streams hold together. Beyond it, a stream's input runs. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;

export class ClientWatch implements StreamWatch {
  /** Returns true while this member's commands may be waiting for members that do not answer. */
  isTroubled = (): boolean => false;
  /** True while commands may be refused for the lack of a majority. */
  mayRefuse = false;
  /** Undefined in a process that has no links to members. */
  readonly outages: NetworkOutages | undefined;
  readonly #pauses: PauseDetector;
  readonly #stalls: PauseWatch;
  readonly #runtime: Pick<Runtime, "after" | "every" | "monotonic">;
  readonly #streams = new Set<WatchedStream>();
  readonly #checked = new Set<WatchedStream>();
  #troubledAt = Number.NEGATIVE_INFINITY;
  #heldBytes = 0;
  #timer: Timer | undefined;
  /** The steps for which new connections are still checked: without another one, and at most. */
  #quietSteps = 0;
  #backlogSteps = 0;
  #caughtUp: (() => void)[] = [];

  /** Without the `pauses` of a node, call tickRegularly(). */
  constructor(
    runtime: Pick<Runtime, "after" | "every" | "monotonic">,
    pauses = new PauseDetector(),
    outages?: NetworkOutages,
  ) {
    this.outages = outages;
    this.#pauses = pauses;
    this.#stalls = pauses.watch(DELAY_MS);
    this.#runtime = runtime;
  }

  /** Must be called on each tick of the node. */
  tick(): void {
    const now = this.look();
    this.outages?.tick(now);
    if (this.isTroubled()) this.noteTrouble();
  }

  /** Calls tick() until the timer is cancelled, for a process that has no node to do that. */
  tickRegularly(): Timer {
    const tick = () => {
      this.#pauses.tick(this.#runtime.monotonic());
      this.tick();
    };
    tick();
    return this.#runtime.every(TICK_MS, tick);
  }

  /** Records an event that may have delayed commands, such as a change of leader. */
  noteTrouble(): void {
    this.#troubledAt = this.#runtime.monotonic();
  }

  wasTroubledSince(time: number): boolean {
    const noticedAt = this.outages?.noticedAt ?? Number.NEGATIVE_INFINITY;
    return Math.max(this.#troubledAt, noticedAt) >= time || this.isTroubled();
  }

  look(): number {
    const now = this.#runtime.monotonic();
    if (this.#stalls.take(now) === 0) return now;
    this.expectDelayedClients();
    for (const stream of this.#streams) stream.noteStall();
    return now;
  }

  /** Checks the connections that are accepted next, because they have waited to be accepted. */
  expectDelayedClients(): void {
    this.#quietSteps = STEPS_WITHOUT_CONNECTION;
    this.#backlogSteps = MAX_BACKLOG_STEPS;
    this.#stepLater();
  }

  /** Returns true if a connection that is accepted now may have waited during a stall. */
  noteAccepted(): boolean {
    this.look();
    if (this.#quietSteps === 0) return false;
    this.#quietSteps = Math.min(STEPS_WITHOUT_CONNECTION, this.#backlogSteps);
    return true;
  }

  /** Wraps the stream of a network client that has just been accepted. */
  watch(inner: ByteStream): WatchedStream {
    const isDelayed = this.noteAccepted();
    const stream = new WatchedStream(inner, this);
    this.#streams.add(stream);
    if (isDelayed) stream.noteStall();
    return stream;
  }

  /** After a stall, returns a promise that resolves when the input of that time has been read. */
  untilCaughtUp(): Promise<void> | undefined {
    this.look();
    if (this.#quietSteps === 0) return undefined;
    return new Promise((resolve) => this.#caughtUp.push(resolve));
  }

  beginCheck(stream: WatchedStream): void {
    this.#checked.add(stream);
    this.#stepLater();
  }

  hold(bytes: number): boolean {
    this.#heldBytes += bytes;
    return this.#heldBytes <= MAX_HELD_BYTES;
  }

  forget(stream: WatchedStream): void {
    this.#streams.delete(stream);
  }

  #stepLater(): void {
    this.#timer ??= this.#runtime.after(STEP_MS, () => {
      this.#timer = undefined;
      this.#step();
    });
  }

  #step(): void {
    const now = this.look();
    this.#backlogSteps = Math.max(0, this.#backlogSteps - 1);
    this.#quietSteps = Math.max(0, this.#quietSteps - 1);
    for (const stream of [...this.#checked]) {
      stream.stepCheck(now);
      if (!stream.isBeingChecked) this.#checked.delete(stream);
    }
    if (this.#quietSteps === 0) for (const resolve of this.#caughtUp.splice(0)) resolve();
    if (this.#quietSteps !== 0 || this.#checked.size !== 0) this.#stepLater();
  }
}
