/**
 * The nodes that this one hears of in a group, and how a group begins: with voters that are named, all of them present and none in a group
 * already. The first of them by name says so, and the others take it from there; so no two groups begin, and none begins from who happens
 * to be reached. Any other member may still have the log of a group whose voters have all lost it: it is waited for, for a while.
 */
import type { Configuration } from "../raft/configuration.ts";
import type { NodeId } from "../raft/position.ts";
import type { Packet } from "./packets.ts";
import type { WhoNow } from "./who.ts";

type Hello = Extract<Packet, { type: "hello" }>;

export interface FoundingParts {
  /** This node. */
  readonly self: string;
  readonly who: WhoNow;
  /** In ms of Runtime.monotonic(). */
  now(): number;
  /** Whether this node may be in a group that begins now; undefined: it always may. */
  readonly mayBegin?: (() => boolean) | undefined;
  /** This node says that the group begins. */
  begins(): void;
  send(to: string, packet: Packet): void;
}

/** Who asks and is no member. */
const NOBODY = "";
/** How long the founders wait for the other members when they are all there, in ms. */
const OTHERS_MS = 5000;

export class Founding {
  readonly #parts: FoundingParts;
  /** What nodes have said since their links opened. */
  readonly #heard = new Map<string, Hello>();
  /** This node as a member. */
  id: NodeId;
  /** As the group began; undefined: that is not known yet. */
  founders: Configuration | undefined;
  /** When all founders were there for the first time, in ms of Runtime.monotonic(). */
  #completeAt: number | undefined;

  constructor(parts: FoundingParts, id: NodeId) {
    this.#parts = parts;
    this.id = id;
  }

  /** The nodes that are there, as members; this one is the first. */
  get present(): readonly NodeId[] {
    return [this.id, ...[...this.#heard.values()].map(({ id }) => id)];
  }

  get presentNames(): readonly string[] {
    return [this.#parts.self, ...this.#heard.keys()];
  }

  /** Founders that have not been heard; and while those are all there, other members that are still waited for. */
  get missing(): readonly string[] {
    const { self, who } = this.#parts;
    const { founders, members } = who();
    const isMissing = (name: string): boolean => name !== self && !this.#heard.has(name);
    const voters = founders.filter(isMissing);
    return voters.length > 0 ? voters : members.filter(isMissing);
  }

  /** Says who this node is; `asks`: the other one shall, too. */
  greet(to: string, asks: boolean): void {
    const { id, founders } = this;
    const isMember = founders !== undefined || this.#parts.mayBegin?.() !== false;
    // Nobody may count on a node that must not begin; it only asks who the others are.
    if (isMember) this.#parts.send(to, { type: "hello", id, founders, asks });
    else if (asks) this.#parts.send(to, { type: "hello", id: NOBODY, founders, asks });
  }

  /** False: the node belongs to another group of the same name. */
  heard(from: string, hello: Hello): boolean {
    const { founders } = this;
    if (hello.id === NOBODY) {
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

  /** Notifies the other nodes that this one takes no part any more, although its links stay up. */
  leave(): void {
    const hello = { type: "hello", id: NOBODY, founders: this.founders, asks: false } as const;
    for (const name of this.#heard.keys()) this.#parts.send(name, hello);
    this.#heard.clear();
  }

  /** A link is lost. Who was at its other end. */
  lost(name: string): NodeId | undefined {
    const id = this.#heard.get(name)?.id;
    this.#heard.delete(name);
    return id;
  }

  /** Whether it is known now how the group began, and was not before. */
  decide(): boolean {
    if (this.founders !== undefined) return false;
    this.founders = this.#decided();
    return this.founders !== undefined;
  }

  #decided(): Configuration | undefined {
    for (const { founders } of this.#heard.values()) if (founders !== undefined) return founders;
    const { self, who, now, mayBegin } = this.#parts;
    const { founders: expected, members, isChanging } = who();
    // Nodes that know of the present change and such that do not might begin two groups.
    if (isChanging || mayBegin?.() === false) return undefined;
    const [first] = [...expected].sort();
    if (first !== self) return undefined;
    const voters: NodeId[] = [];
    for (const name of expected) {
      const id = name === self ? this.id : this.#heard.get(name)?.id;
      if (id === undefined) return undefined;
      voters.push(id);
    }
    this.#completeAt ??= now();
    const isWhole = members.every((name) => name === self || this.#heard.has(name));
    if (!isWhole && now() - this.#completeAt < OTHERS_MS) return undefined;
    this.#parts.begins();
    return { voters, outgoing: [], learners: [] };
  }
}
