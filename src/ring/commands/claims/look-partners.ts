// Saves a quarter of the messages of a busy executor. Of three replicas, a look needs only one
// besides the executor. While both keep agreeing, most looks therefore go only to the faster one, the
// *partner*. The other replica is asked as well if the partner fails or is late.

import type { Runtime } from "../../../base/runtime.ts";
import type { Member } from "../../../cluster/placement/member.ts";
import type { Said } from "../../quorum/quorum-of.ts";

/** How long a look waits for the partner alone, in ms. A replica that is slower is never a partner. */
const PARTNER_WAIT_MS = 2;
/** The number of looks with which both replicas must agree before one of them is left out. */
const MIN_AGREEMENTS = 16;
/** The interval at which a look goes to both replicas, which finds out if one of them lags, in ms. */
const ASK_BOTH_MS = 20;
/** A streak ends if no look has gone to both replicas for this many ms. */
const MAX_PAUSE_MS = 100;

/** Consecutive looks in which no replica has failed or reported a difference. */
interface Streak {
  /** Both replicas must have promised the ballot, because either may have to acknowledge a write. */
  readonly ballot: number;
  agreements: number;
  /** Undefined after a late answer, until a replica answers in time again. */
  partner: Member | undefined;
  askedBothAt: number;
}

export interface PartnerLook {
  /** The three replicas of the keys, and the two of them that are not this node. */
  readonly replicas: readonly Member[];
  readonly others: readonly Member[];
  /** 0 for a read. */
  readonly ballot: number;
  ask(member: Member): Promise<Said>;
  hasDifferences(): boolean;
}

export class LookPartners {
  readonly #runtime: Pick<Runtime, "after" | "monotonic">;
  /** A membership change replaces the lists of replicas, which ends their streaks. */
  readonly #streaks = new WeakMap<readonly Member[], Streak>();

  constructor(runtime: Pick<Runtime, "after" | "monotonic">) {
    this.#runtime = runtime;
  }

  /** Returns the answers of both replicas. That of a replica which is not asked never arrives. */
  ask(look: PartnerLook): Promise<Said>[] {
    const { replicas, ballot } = look;
    const now = this.#runtime.monotonic();
    let streak = this.#streaks.get(replicas);
    if (
      streak === undefined ||
      now - streak.askedBothAt > MAX_PAUSE_MS ||
      (ballot !== 0 && ballot !== streak.ballot)
    ) {
      streak = { ballot, agreements: 0, partner: undefined, askedBothAt: now };
      this.#streaks.set(replicas, streak);
    }
    const { agreements, partner, askedBothAt } = streak;
    return partner !== undefined && agreements >= MIN_AGREEMENTS && now - askedBothAt < ASK_BOTH_MS
      ? this.#askPartner(look, streak, partner)
      : this.#askBoth(look, streak, now);
  }

  #askBoth(look: PartnerLook, streak: Streak, now: number): Promise<Said>[] {
    streak.askedBothAt = now;
    let answers = 0;
    return look.others.map((member) => {
      const answer = look.ask(member);
      void answer.then((said) => {
        const isFirst = answers++ === 0;
        const isLate = isFirst && this.#runtime.monotonic() - now > PARTNER_WAIT_MS;
        if (said !== "held" || look.hasDifferences()) this.#streaks.delete(look.replicas);
        else if (isFirst) streak.partner = isLate ? undefined : member;
        else streak.agreements++;
      });
      return answer;
    });
  }

  #askPartner(look: PartnerLook, streak: Streak, partner: Member): Promise<Said>[] {
    const ofPartner = look.ask(partner);
    const ofOther = new Promise<Said>((resolve) => {
      let isAsked = false;
      const askOther = () => {
        if (isAsked) return;
        isAsked = true;
        streak.partner = undefined;
        resolve(look.ask(look.others.find((member) => member !== partner)!));
      };
      const timer = this.#runtime.after(PARTNER_WAIT_MS, askOther);
      void ofPartner.then((said) => {
        timer.cancel();
        if (said === "held" && !look.hasDifferences()) return;
        this.#streaks.delete(look.replicas);
        askOther();
      });
    });
    return [ofPartner, ofOther];
  }
}
