/**
 * Tracks the capabilities that this node has negotiated with each member, and notifies listeners of
 * changes.
 */
import { callEach } from "../../base/call-each.ts";
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import type {
  AgreedCapabilities,
  AgreedCapability,
  CapabilityRegistry,
} from "../../link/capability.ts";
import { type Member, memberName } from "../placement/member.ts";
import type { Topology } from "../placement/topology.ts";
import type { Peers } from "./peers.ts";

/** Emitted when the value negotiated with a member changes. */
export interface CapabilityEvent {
  readonly member: Member;
  readonly name: string;
  readonly value: unknown;
  readonly before: unknown;
}

/**
 * Identifies a member: an object from onMember() or members(), the member's ID, or its peer address
 * as "host:port".
 */
export type MemberReference = Member | { readonly member: Member } | string;

export interface MemberCapabilitiesParts {
  readonly registry: CapabilityRegistry;
  readonly topology: Topology;
  readonly peers: Peers;
}

export class MemberCapabilities {
  readonly #parts: MemberCapabilitiesParts;
  /**
   * `#floors` holds the values that apply before any negotiation. `#own` holds the values that this
   * node would negotiate with itself.
   */
  readonly #floors: AgreedCapabilities;
  readonly #own: AgreedCapabilities;
  /** The last negotiated values by member index. They are retained while a member is down. */
  readonly #agreed = new Map<number, AgreedCapabilities>();
  readonly #listeners = new Set<(event: CapabilityEvent) => void>();

  /**
   * Must be constructed before other listeners subscribe to `peers`, so that the negotiated values
   * are current when those listeners receive an "up" event.
   */
  constructor(parts: MemberCapabilitiesParts) {
    const { registry, peers } = parts;
    this.#parts = parts;
    this.#floors = registry.agree([]);
    this.#own = registry.agree(registry.advertisement());
    peers.onChange(({ kind, member }) => {
      if (kind === "up") this.#linked(member, peers.of(member.index)?.session?.agreed);
    });
  }

  /**
   * Returns the value last negotiated with a member, or the capability's floor if there has been no
   * negotiation. Returns undefined if this node does not know the capability. Throws a RingletError
   * with code BAD_ARGUMENT if `member` is not a member.
   */
  of(member: MemberReference, name: string): unknown {
    return this.#with(this.#memberOf(member)).value(name);
  }

  /** Returns all capabilities negotiated with a member, sorted by name. */
  with(member: Member): readonly AgreedCapability[] {
    return this.#with(member).all;
  }

  /** Calls `listener` when a value changes. Returns a function that removes the listener. */
  onChange(listener: (event: CapabilityEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #with(member: Member): AgreedCapabilities {
    if (member === this.#parts.topology.self) return this.#own;
    return this.#agreed.get(member.index) ?? this.#floors;
  }

  /** Records a negotiation. `agreed` is omitted for a Dynomite node, which does not negotiate. */
  #linked(member: Member, agreed: AgreedCapabilities = this.#floors): void {
    const before = this.#with(member);
    this.#agreed.set(member.index, agreed);
    for (const [i, { name, value, text }] of agreed.all.entries()) {
      const last = before.all[i]!;
      if (last.text === text) continue;
      callEach(this.#listeners, { member, name, value, before: last.value });
    }
  }

  #memberOf(reference: MemberReference): Member {
    const { members } = this.#parts.topology;
    const isObject = typeof reference === "object" && reference !== null;
    const wanted = isObject && "member" in reference ? reference.member : reference;
    const found = members.find((member) =>
      typeof wanted === "string"
        ? [member.id, formatHostPort(member.address)].includes(wanted.trim())
        : member.index === wanted?.index,
    );
    if (found !== undefined) return found;
    const known = members.map(memberName).join(", ");
    throw new RingletError(
      "BAD_ARGUMENT",
      `there is no such member: pass an entry of members(), or its address. The members are ${known}`,
    );
  }
}
