/**
 * Shares the notify-keyspace-events setting of each member with the others. A command produces its
 * notifications at the member that runs it, so that member must know what the others ask for.
 *
 * A member sends its setting whenever the setting changes or a link opens. The setting travels in a
 * Pub/Sub frame, which a third member can relay, or otherwise as text in a one-way request. A
 * member's setting applies only while that member's frames arrive.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND } from "../ring-api.ts";

type SettingsRing = Pick<RingLinks, "topology" | "onRequest" | "onMembers" | "tell">;

/** This node's setting, and the receiver of the other members' settings. */
export interface SharedSettings {
  own(): string;
  /** `letters` is undefined if the member's frames no longer arrive. */
  received(member: number, letters: string | undefined): void;
}

/** Carries the settings among the Pub/Sub frames. */
export interface SettingsCarrier {
  carryEventSettings(settings: SharedSettings): void;
  /** Returns false if the member needs a request instead. */
  sendEventSettings(member: Member): boolean;
}

export class EventSettings {
  readonly #ring: SettingsRing;
  readonly #carrier: SettingsCarrier | undefined;
  readonly #changed: () => void;
  /** The settings of the other members, by member index. */
  readonly #others = new Map<number, string>();
  #own = "";

  /** `changed` is called whenever `letters` may have changed. */
  constructor(ring: SettingsRing, carrier: SettingsCarrier | undefined, changed: () => void) {
    this.#ring = ring;
    this.#carrier = carrier;
    this.#changed = changed;
    const received: SharedSettings["received"] = (member, letters = "") => {
      if (letters === (this.#others.get(member) ?? "")) return;
      this.#others.set(member, letters);
      changed();
    };
    carrier?.carryEventSettings({ own: () => this.#own, received });
    ring.onRequest(REQUEST_KIND.eventSettings, ({ link, body }) => {
      received(link, latin1(body));
      return new Uint8Array(0);
    });
    ring.onMembers(({ kind, member }) => {
      if (kind === "up" && this.#own !== "") this.#send(member);
      else if (kind === "down" && carrier === undefined) received(member.index, undefined);
    });
  }

  /** The letters of all members' settings together. A letter may occur more than once. */
  get letters(): string {
    return [this.#own, ...this.#others.values()].join("");
  }

  /** Sets this member's letters. */
  set(letters: string): void {
    if (letters === this.#own) return;
    this.#own = letters;
    const { members, self } = this.#ring.topology;
    for (const member of members) if (member !== self) this.#send(member);
    this.#changed();
  }

  #send(member: Member): void {
    if (this.#carrier?.sendEventSettings(member)) return;
    const body = fromLatin1(this.#own);
    const request = { id: 0, timeoutMs: 0, kind: REQUEST_KIND.eventSettings, body };
    this.#ring.tell(member, encodeRequest(request));
  }
}
