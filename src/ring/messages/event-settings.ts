/**
 * Shares the notify-keyspace-events setting of each member with the others. A command produces its
 * notifications at the member that runs it, so that member must know what the others ask for.
 *
 * A member sends its setting as text in a one-way request, whenever the setting changes or a link
 * opens. The setting of a member counts only while the link to it is open.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND } from "../ring-api.ts";

type SettingsRing = Pick<RingLinks, "topology" | "onRequest" | "onMembers" | "tell">;

export class EventSettings {
  readonly #ring: SettingsRing;
  readonly #changed: () => void;
  /** The settings of the other members, by member index. */
  readonly #others = new Map<number, string>();
  #own = "";

  /** `changed` is called whenever `letters` may have changed. */
  constructor(ring: SettingsRing, changed: () => void) {
    this.#ring = ring;
    this.#changed = changed;
    ring.onRequest(REQUEST_KIND.eventSettings, ({ link, body }) => {
      this.#others.set(link, latin1(body));
      changed();
      return new Uint8Array(0);
    });
    ring.onMembers(({ kind, member }) => {
      if (kind === "up" && this.#own !== "") this.#send(member);
      else if (kind === "down" && this.#others.delete(member.index)) changed();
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
    const body = fromLatin1(this.#own);
    const request = { id: 0, timeoutMs: 0, kind: REQUEST_KIND.eventSettings, body };
    this.#ring.tell(member, encodeRequest(request));
  }
}
