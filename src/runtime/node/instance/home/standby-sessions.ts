/**
 * The owner's end of the session that each standby keeps open. Both sides send their whole report as
 * JSON, the standby first, and again whenever it changes. The pings of the session reveal a frozen
 * owner.
 */
import { type InstanceLinks, sendMessage } from "../../../../autopilot/instance-links.ts";
import type { Timer } from "../../../../base/runtime.ts";
import { parseObject } from "../../../../link/host-frame.ts";
import type { LinkSession } from "../../../../link/link.ts";
import { nodeRuntime } from "../../node-runtime.ts";
import type { Conditions } from "./conditions.ts";

/** The purpose of the sessions. */
export const STANDBY = "standby";

/** The reasons with which an instance closes a session. */
export const BYE = { notOwner: "not the owner", handover: "handover" } as const;

export interface OwnerReport {
  readonly hasLease: boolean;
  /** Why the owner sends no replies, as a clause that continues "The owner …". */
  readonly outage?: string | undefined;
  /** Set if the standby is to load the data, and to take over after the release. */
  readonly succession?: { readonly subscribers: number } | undefined;
}

export interface StandbyReport {
  /** In ms since the Unix epoch. */
  readonly startedAt: number;
  readonly isSynchronous: boolean;
  /** False if the standby is stopping, or has failed to load the data. */
  readonly isAvailable: boolean;
  readonly isLoaded: boolean;
}

export interface StandbySessionsParts {
  readonly links: InstanceLinks;
  readonly conditions: Conditions;
  /** Returns undefined unless this instance is the owner, and accepts clients. */
  state(): Omit<OwnerReport, "succession"> | undefined;
  subscribers(): number;
  /** Called before the owner answers the report of a standby with bucketSync "always". */
  requireSynchronous(): void;
}

/** The interval at which the owner's state is checked for changes, in ms. */
const CHECK_MS = 250;

export class StandbySessions {
  readonly #parts: StandbySessionsParts;
  readonly #standbys = new Map<LinkSession, { report: StandbyReport; sent: string | undefined }>();
  #isStopping = false;
  #successor: LinkSession | undefined;
  #timer: Timer | undefined;

  constructor(parts: StandbySessionsParts) {
    this.#parts = parts;
    parts.links.serve(STANDBY, (session) => ({
      received: (body) => this.#received(session, parseObject(body) as StandbyReport | undefined),
      closed: () => this.#standbys.delete(session) && this.update(),
    }));
  }

  get count(): number {
    return this.#standbys.size;
  }

  /**
   * Lets one standby load the data, and then closes all sessions. Resolves to true if there is a
   * successor, even if it is still loading. If all standbys are stopping too, this waits for them to
   * go, because their clients need the owner until then.
   */
  async handOver(timeoutMs: number): Promise<boolean> {
    const { conditions, state } = this.#parts;
    this.#isStopping = true;
    this.update();
    const isDone = () => this.count === 0 || this.#successorReport?.isLoaded || !state()?.hasLease;
    await conditions.until(isDone, timeoutMs);
    this.update();
    const hasSuccessor = this.#successor !== undefined;
    this.#closeAll(hasSuccessor ? BYE.handover : BYE.notOwner);
    return hasSuccessor;
  }

  /** Sends the reports that have changed. Closes the sessions if this instance is not the owner. */
  update(): void {
    const { conditions, state, subscribers } = this.#parts;
    const own = state();
    if (own === undefined) this.#closeAll(BYE.notOwner);
    if (this.#isStopping && !this.#successorReport?.isAvailable) this.#successor = this.#newest();
    for (const [session, standby] of this.#standbys) {
      const succession = session === this.#successor ? { subscribers: subscribers() } : undefined;
      const json = JSON.stringify({ ...own, succession });
      if (json === standby.sent) continue;
      standby.sent = json;
      sendMessage(session, new TextEncoder().encode(json));
    }
    this.#timer?.cancel();
    this.#timer = this.count === 0 ? undefined : nodeRuntime.after(CHECK_MS, () => this.update());
    conditions.check();
  }

  get #successorReport(): StandbyReport | undefined {
    return this.#successor && this.#standbys.get(this.#successor)?.report;
  }

  /** Returns the available standby that has started last, which a deployment stops last. */
  #newest(): LinkSession | undefined {
    return [...this.#standbys]
      .filter(([, { report }]) => report.isAvailable)
      .sort(([, one], [, other]) => other.report.startedAt - one.report.startedAt)[0]?.[0];
  }

  #received(session: LinkSession, report: StandbyReport | undefined): void {
    if (report === undefined) {
      session.reject("it sent a malformed report");
      return;
    }
    if (report.isSynchronous) this.#parts.requireSynchronous();
    this.#standbys.set(session, { report, sent: this.#standbys.get(session)?.sent });
    this.update();
  }

  #closeAll(reason: string): void {
    const sessions = [...this.#standbys.keys()];
    this.#standbys.clear();
    this.#timer?.cancel();
    for (const session of sessions) session.close(reason);
  }
}
