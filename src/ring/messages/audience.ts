/**
 * Who listens at other members: how many clients of each have subscribed to what, as it has told
 * last.
 */
export const SUBSCRIPTION_KINDS = ["channel", "pattern", "shard"] as const;
/**
 * What a client subscribes to: a channel, all that fit a pattern, or a channel of a shard
 * (SSUBSCRIBE), which are apart.
 */
export type SubscriptionKind = (typeof SUBSCRIPTION_KINDS)[number];

/** Numbers of subscribers by name, one character per byte. */
type Counts = Readonly<Record<SubscriptionKind, Map<string, number>>>;

const noCounts = (): Counts => ({ channel: new Map(), pattern: new Map(), shard: new Map() });

export class Audience {
  readonly #all = noCounts();
  /** By the index of the member. */
  readonly #told = new Map<number, Counts>();

  /** Those of all other members together; none is 0. */
  counts(kind: SubscriptionKind): ReadonlyMap<string, number> {
    return this.#all[kind];
  }

  /** A member says how many of its clients have subscribed to something. */
  set(member: number, kind: SubscriptionKind, name: string, count: number): void {
    let told = this.#told.get(member);
    if (told === undefined) {
      told = noCounts();
      this.#told.set(member, told);
    }
    this.#add(kind, name, count - (told[kind].get(name) ?? 0));
    if (count === 0) told[kind].delete(name);
    else told[kind].set(name, count);
  }

  /** A member is gone, or tells everything anew. */
  forget(member: number): void {
    const told = this.#told.get(member);
    if (told === undefined) return;
    this.#told.delete(member);
    for (const kind of SUBSCRIPTION_KINDS) {
      for (const [name, count] of told[kind]) this.#add(kind, name, -count);
    }
  }

  #add(kind: SubscriptionKind, name: string, by: number): void {
    const all = this.#all[kind];
    const count = (all.get(name) ?? 0) + by;
    if (count === 0) all.delete(name);
    else all.set(name, count);
  }
}
