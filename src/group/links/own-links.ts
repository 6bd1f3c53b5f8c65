/**
 * Restricts the node's links to one group. Packets are exchanged only with the group's current
 * members, under the group's full name.
 */

import type { WhoNow } from "../membership/who.ts";
import type { GroupLinks } from "./links.ts";

export class OwnLinks implements GroupLinks {
  readonly #links: GroupLinks;
  readonly #fullName: string;
  readonly #who: WhoNow;
  readonly write: GroupLinks["write"];
  #members: readonly string[] = [];
  #names: ReadonlySet<string> = new Set();
  readonly #onLink: ((name: string, isUp: boolean) => void)[] = [];
  /** The members at the last refresh(). */
  #refreshed: readonly string[];

  constructor(links: GroupLinks, fullName: string, who: WhoNow) {
    this.#links = links;
    this.#fullName = fullName;
    this.#who = who;
    this.#refreshed = who().members;
    this.write =
      links.write &&
      ((to, _, packet, write, isUrgent) => {
        if (this.#isMember(to)) links.write!(to, fullName, packet, write, isUrgent);
      });
  }

  get self(): string {
    return this.#links.self;
  }

  get directory(): GroupLinks["directory"] {
    return this.#links.directory;
  }

  get load(): GroupLinks["load"] {
    return this.#links.load;
  }

  get members(): readonly string[] {
    return this.#who().members;
  }

  get up(): readonly string[] {
    return this.#links.up.filter((name) => this.#isMember(name));
  }

  hash(bytes: Uint8Array): Uint8Array {
    return this.#links.hash(bytes);
  }

  send(to: string, name: string, packet: Uint8Array): void {
    if (this.#isMember(to)) this.#links.send(to, this.#channelOf(name), packet);
  }

  flush(): void {
    this.#links.flush();
  }

  onPacket(
    name: string,
    listener: (from: string, packet: Uint8Array) => void,
    isBrief?: boolean,
  ): void {
    const take = (from: string, packet: Uint8Array): void => {
      if (this.#isMember(from)) listener(from, packet);
    };
    this.#links.onPacket(this.#channelOf(name), take, isBrief);
  }

  onUnknown(): void {}

  onLink(listener: (name: string, isUp: boolean) => void): void {
    this.#onLink.push(listener);
    this.#links.onLink((name, isUp) => {
      // Report a lost link even for a non-member, because the node may have just been removed from
      // the group.
      if (!isUp || this.#isMember(name)) listener(name, isUp);
    });
  }

  /** Reports the connected nodes that have entered or left the group as links that go up or down. */
  refresh(): void {
    const before = this.#refreshed;
    this.#refreshed = this.members;
    for (const name of this.#links.up) {
      const isMember = this.#isMember(name);
      if (isMember === before.includes(name)) continue;
      for (const listener of this.#onLink) listener(name, isMember);
    }
  }

  /**
   * Returns the channel name for `name`. A group can have extra channels whose names start with its
   * full name.
   */
  #channelOf(name: string): string {
    return name.startsWith(this.#fullName) ? name : this.#fullName;
  }

  #isMember(name: string): boolean {
    const { members } = this;
    if (members !== this.#members) {
      this.#members = members;
      this.#names = new Set(members);
    }
    return this.#names.has(name);
  }
}
