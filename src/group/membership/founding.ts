/**
 * Bootstraps a group, and tracks which nodes have sent a hello for it.
 *
 * A group starts with a fixed list of voters, the founders. All of them must be connected, and none
 * may belong to the group already. The founder with the lowest name announces the start, and the
 * other nodes adopt it. This prevents two groups from starting, and a group from forming out of
 * whichever nodes happen to be reachable.
 *
 * The founders also wait for the non-voting members, because one of them may still have the log of
 * a group whose voters have all lost it. Unless `needsAll` is set, that wait is limited.
 */
import type { Configuration } from "../../raft/configuration.ts";
import type { NodeId } from "../../raft/position.ts";
import type { Packet } from "../links/packets.ts";
import { firstVoters, type WhoNow } from "./who.ts";

type Hello = Extract<Packet, { type: "hello" }>;

export interface FoundingParts {
  /** The name of this node. */
  readonly self: string;
  readonly who: WhoNow;
  /** Returns Runtime.monotonic(), in ms. */
  now(): number;
  /**
   * Returns true if this node may take part in starting a new group. If undefined, it always may.
   */
  readonly mayBegin?: (() => boolean) | undefined;
  /** True if the group must not start while any member is unreachable. */
  readonly needsAll?: boolean | undefined;
  /** Called when this node starts the group. */
  begins(): void;
  send(to: string, packet: Packet): void;
}

/** The id in a hello from a node that is not a member. */
const NOBODY = "";
/** How long the founders wait for the other members once all founders are connected, in ms. */
const OTHERS_MS = 5000;

export class Founding {
  readonly #parts: FoundingParts;
  /** The last hello from each node since its link opened. */
  readonly #heard = new Map<string, Hello>();
  /** The connected nodes that know of no group, and may not start one. */
  readonly abstaining = new Set<string>();
  /** This node's member id. */
  id: NodeId;
  /** The group's initial configuration. Undefined until it is known. */
  founders: Configuration | undefined;
  /** The monotonic time at which all founders were first connected, in ms. */
  #completeAt: number | undefined;

  constructor(parts: FoundingParts, id: NodeId) {
    this.#parts = parts;
    this.id = id;
  }

  /** The member ids of the connected nodes, starting with this node. */
  get present(): readonly NodeId[] {
    return [this.id, ...[...this.#heard.values()].map(({ id }) => id)];
  }

  /** Returns the member id of another node, or undefined if that node is not connected. */
  idOf(node: string): NodeId | undefined {
    return this.#heard.get(node)?.id;
  }

  get presentNames(): readonly string[] {
    return [this.#parts.self, ...this.#heard.keys()];
  }

  /**
   * The founders that have not sent a hello. If all of them have, the other members that have not.
   */
  get missing(): readonly string[] {
    const { self, who } = this.#parts;
    const { founders, members } = who();
    const isMissing = (name: string): boolean => name !== self && !this.#heard.has(name);
    const voters = founders.filter(isMissing);
    return voters.length > 0 ? voters : members.filter(isMissing);
  }

  /** Sends a hello. If `asks` is true, the receiver replies with its own. */
  greet(to: string, asks: boolean): void {
    const { id, founders } = this;
    const isMember = founders !== undefined || this.#parts.mayBegin?.() !== false;
    // A node that may not start a group must not be counted as a founder. It only asks for the
    // other nodes' hellos.
    if (isMember) this.#parts.send(to, { type: "hello", id, founders, asks });
    else if (asks) this.#parts.send(to, { type: "hello", id: NOBODY, founders, asks });
  }

  /**
   * Handles a hello. Returns false if the sender belongs to a different group with the same name.
   */
  heard(from: string, hello: Hello): boolean {
    const { founders } = this;
    this.abstaining.delete(from);
    if (hello.id === NOBODY) {
      // A node that leaves does not ask.
      if (hello.asks) this.abstaining.add(from);
      this.#heard.delete(from);
      if (founders !== undefined) this.greet(from, false);
      return true;
    }
    if (founders !== undefined && hello.founders !== undefined) {
      if (founders.voters.join() !== hello.founders.voters.join()) return false;
    }
    this.#heard.set(from, hello);
    if (hello.asks) this.greet(from, false);
    return true;
  }

  /** Notifies the other nodes that this node has left the group, although its links stay up. */
  leave(): void {
    const hello = { type: "hello", id: NOBODY, founders: this.founders, asks: false } as const;
    for (const name of this.#heard.keys()) this.#parts.send(name, hello);
    this.#heard.clear();
  }

  /** Handles the loss of the link to a node, and returns that node's member id. */
  lost(name: string): NodeId | undefined {
    const id = this.#heard.get(name)?.id;
    this.#heard.delete(name);
    this.abstaining.delete(name);
    return id;
  }

  /** Tries to determine the initial configuration. Returns true if this call determined it. */
  decide(): boolean {
    if (this.founders !== undefined) return false;
    this.founders = this.#decided();
    return this.founders !== undefined;
  }

  #decided(): Configuration | undefined {
    for (const { founders } of this.#heard.values()) if (founders !== undefined) return founders;
    const { self, who, now, mayBegin, needsAll } = this.#parts;
    const { founders, members, isChanging, isDoubted } = who();
    const expected = firstVoters(who());
    // During a membership change, nodes that know of the change and nodes that do not could start
    // two groups.
    if (isChanging || mayBegin?.() === false) return undefined;
    const [first] = [...founders].sort();
    if (first !== self) return undefined;
    const voters: NodeId[] = [];
    for (const name of expected) {
      const id = name === self ? this.id : this.#heard.get(name)?.id;
      if (id === undefined) return undefined;
      voters.push(id);
    }
    this.#completeAt ??= now();
    const silent = members.filter((name) => name !== self && !this.#heard.has(name));
    if (needsAll === true && silent.some((name) => !this.abstaining.has(name))) return undefined;
    const isWhole = silent.length === 0;
    if (!isWhole && now() - this.#completeAt < OTHERS_MS) return undefined;
    // The members that refuse this node may have the log.
    if (!isWhole && voters.length === 1 && isDoubted?.() === true) return undefined;
    this.#parts.begins();
    return { voters, outgoing: [], learners: [] };
  }
}
