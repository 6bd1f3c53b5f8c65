/** Counts the Pub/Sub subscribers of the other members, as each member last reported them. */
export const SUBSCRIPTION_KINDS = ["channel", "pattern", "shard"] as const;
/**
 * The kind of a subscription: a channel, a pattern, or a shard channel (SSUBSCRIBE). Shard channels
 * have a separate namespace.
 */
export type SubscriptionKind = (typeof SUBSCRIPTION_KINDS)[number];

/** Subscriber counts by channel or pattern, whose names are latin1 strings. */
type Counts = Readonly<Record<SubscriptionKind, Map<string, number>>>;

const noCounts = (): Counts => ({ channel: new Map(), pattern: new Map(), shard: new Map() });

/** The common start of the channels of all keyspace notifications. */
const EVENT_PREFIX = "__key";

/** Returns true if a keyspace notification may match a channel or pattern. */
export function mayMatchEvents(kind: SubscriptionKind, name: string): boolean {
  if (name.startsWith(EVENT_PREFIX)) return kind !== "shard";
  const special = kind === "pattern" ? name.search(/[*?[\\]/) : -1;
  return special >= 0 && EVENT_PREFIX.startsWith(name.slice(0, special));
}

export class Audience {
  /** The number of subscriptions that a keyspace notification may match. */
  eventSubscriptions = 0;
  readonly #all = noCounts();
  /** The counts of each member, by member index. */
  readonly #told = new Map<number, Counts>();

  /** Returns the totals of all other members. Names without subscribers are absent. */
  counts(kind: SubscriptionKind): ReadonlyMap<string, number> {
    return this.#all[kind];
  }

  /** Records how many clients of a member have a subscription. */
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

  /** Drops the counts of a member that has disconnected or is about to report them all again. */
  forget(member: number): void {
    const told = this.#told.get(member);
    if (told === undefined) return;
    this.#told.delete(member);
    for (const kind of SUBSCRIPTION_KINDS) {
      for (const [name, count] of told[kind]) this.#add(kind, name, -count);
    }
  }

  #add(kind: SubscriptionKind, name: string, by: number): void {
    if (mayMatchEvents(kind, name)) this.eventSubscriptions += by;
    const all = this.#all[kind];
    const count = (all.get(name) ?? 0) + by;
    if (count === 0) all.delete(name);
    else all.set(name, count);
  }
}
