/**
 * Gives the packets of each shard a channel of their own. The two shards of a split have the same
 * founders, member ids and log up to the split. A member whose topology document is stale would
 * otherwise take the messages of one group for those of the other.
 */
import type { GroupLinks } from "../../group/links/links.ts";

type Listener = (from: string, packet: Uint8Array) => void;

export class ShardChannel implements GroupLinks {
  readonly #links: GroupLinks;
  readonly write: GroupLinks["write"];
  readonly #listeners = new Map<string, { listener: Listener; isBrief: boolean | undefined }>();
  readonly #onLink: ((name: string, isUp: boolean) => void)[] = [];
  /** The channel names for the current shard, by the name that the group uses. */
  readonly #names = new Map<string, string>();
  #shard: number | undefined;

  constructor(links: GroupLinks) {
    this.#links = links;
    this.write =
      links.write &&
      ((to, name, packet, write, isUrgent) => {
        if (this.#shard !== undefined)
          links.write!(to, this.#nameOf(name), packet, write, isUrgent);
      });
    links.onLink((name, isUp) => {
      if (this.#shard !== undefined) this.#report([name], isUp);
    });
  }

  /**
   * Switches to the channel of a shard. Without a shard, nothing is sent or received. The group sees
   * all links go down and come up again.
   */
  switchTo(shard: number | undefined): void {
    if (shard === this.#shard) return;
    const { up } = this;
    this.#shard = undefined;
    this.#report(up, false);
    this.#shard = shard;
    this.#names.clear();
    for (const name of this.#listeners.keys()) this.#listen(name);
    this.#report(this.up, true);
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
    return this.#links.members;
  }

  get up(): readonly string[] {
    return this.#shard === undefined ? [] : this.#links.up;
  }

  hash(bytes: Uint8Array): Uint8Array {
    return this.#links.hash(bytes);
  }

  send(to: string, name: string, packet: Uint8Array): void {
    if (this.#shard !== undefined) this.#links.send(to, this.#nameOf(name), packet);
  }

  flush(): void {
    this.#links.flush();
  }

  onPacket(name: string, listener: Listener, isBrief?: boolean): void {
    this.#listeners.set(name, { listener, isBrief });
    this.#listen(name);
  }

  onUnknown(): void {}

  onLink(listener: (name: string, isUp: boolean) => void): void {
    this.#onLink.push(listener);
  }

  #listen(name: string): void {
    const shard = this.#shard;
    if (shard === undefined) return;
    const { listener, isBrief } = this.#listeners.get(name)!;
    const take: Listener = (from, packet) => {
      if (this.#shard === shard) listener(from, packet);
    };
    this.#links.onPacket(this.#nameOf(name), take, isBrief);
  }

  #nameOf(name: string): string {
    let channel = this.#names.get(name);
    if (channel === undefined) {
      channel = `${name}\n${this.#shard}`;
      this.#names.set(name, channel);
    }
    return channel;
  }

  #report(names: readonly string[], isUp: boolean): void {
    for (const name of names) for (const listener of this.#onLink) listener(name, isUp);
  }
}
