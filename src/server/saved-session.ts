/**
 * Saves the state of a client's connection as plain data, and restores it in a later run of a
 * standalone node. Durable Objects use this to hibernate with open WebSockets.
 */

import { SUBSCRIPTION_KINDS, type SubscriptionKind } from "../cluster/messages/audience.ts";
import { readGrant } from "../engine/permissions/grant.ts";
import type { Permissions } from "../engine/permissions/permissions.ts";
import type { Need } from "../store/needs.ts";
import type { ClosingReason } from "../transport/closing.ts";
import { type ClientState, DEFAULT_USER } from "./client-state.ts";
import type { ClientHandle } from "./clients.ts";
import { setReplies } from "./commands/client/reply.ts";
import { Subscriber, subscriptionNeed } from "./messages/subscriber.ts";
import { PageFeed, type SavedFeed } from "./offline/page-feed.ts";
import type { SavedFollowing } from "./pushes/change-pushes.ts";
import type { CommandHost } from "./session-command.ts";
import type { Ticket } from "./tickets/tickets.ts";
import type { SavedSeries } from "./write-series.ts";

/** Fingerprints of the secrets that clients log in with. A login ends when its secret changes. */
export interface LoginPrints {
  readonly password: string;
  /** The fingerprint of each ticket key, by TicketKey.print, which contains the secret itself. */
  readonly keys: ReadonlyMap<string, string>;
}

/** The fields of ClientState that are saved as they are, each with its initial value. */
const PLAIN_FIELDS = {
  protocol: 2,
  database: 0,
  name: "",
  library: "",
  libraryVersion: "",
  noEvict: false,
  noTouch: false,
  reads: "newest",
  levels: undefined,
  replies: "on",
  lastCommand: "NULL",
  lastCommandAt: 0,
} as const satisfies Partial<ClientState>;
type PlainField = keyof typeof PLAIN_FIELDS;
const PLAIN_NAMES = Object.keys(PLAIN_FIELDS) as PlainField[];

interface SavedTicket extends Omit<Ticket, "grant" | "print"> {
  /** The fingerprint of the signing key. */
  readonly key: string;
  /** The grant, in the form of the "ringlet" claim. */
  readonly claim: unknown;
  /**
   * The expiration time of a ticket that is bound to databases. Its `expiresAt` is 0, because
   * release 0.9.0 cannot read the claim, and must close the connection.
   */
  readonly boundUntil?: number;
}

/** A value that survives JSON.stringify(). */
export interface SavedSession {
  /** The fields that differ from their initial values. */
  readonly fields: Partial<Pick<ClientState, PlainField>>;
  /** The client's ticket, or the fingerprint of the password. Undefined before the login. */
  readonly login: SavedTicket | string | undefined;
  /** The name of the ACL user, unless it is the default user. */
  readonly user?: string | undefined;
  readonly subscriptions: Partial<Record<SubscriptionKind, string[]>> | undefined;
  readonly following: SavedFollowing | undefined;
  readonly feed: SavedFeed | undefined;
  readonly followsMembers: true | undefined;
  readonly series: SavedSeries | undefined;
}

/**
 * Returns the state of a connection that has no command in progress, or undefined if the connection
 * has state that cannot be saved: a transaction, watched keys, MONITOR or a collection.
 */
export function saveSession(
  host: CommandHost,
  client: ClientHandle & { readonly pusherCount: number },
  prints: LoginPrints,
): SavedSession | undefined {
  const { session } = client;
  const { ticket, subscriber, following, writeSeries } = session;
  if (session.transaction !== undefined || session.watched.size !== 0) return undefined;
  const isSubscribed = subscriber?.isActive === true;
  const followsMembers = host.membersNews.has(client);
  const feed = session.pageFeed?.save();
  const feedPushers = feed === undefined ? 0 : session.pageFeed!.pusherCount;
  const savedPushers =
    [isSubscribed, followsMembers, following].filter(Boolean).length + feedPushers;
  if (client.pusherCount !== savedPushers) return undefined;
  const changed = PLAIN_NAMES.filter((name) => session[name] !== PLAIN_FIELDS[name]);
  const password = session.authenticated ? prints.password : undefined;
  return {
    fields: Object.fromEntries(changed.map((name) => [name, session[name]])),
    login: ticket === undefined ? password : saveTicket(ticket, prints),
    user: session.userName === DEFAULT_USER ? undefined : session.userName,
    subscriptions: isSubscribed ? saveSubscriptions(subscriber) : undefined,
    following: following?.save(),
    feed,
    followsMembers: followsMembers || undefined,
    series: writeSeries?.save(),
  };
}

function saveTicket({ grant, print, ...facts }: Ticket, { keys }: LoginPrints): SavedTicket {
  const saved = { ...facts, key: keys.get(print)!, claim: grant.claim };
  return grant.isBound ? { ...saved, expiresAt: 0, boundUntil: facts.expiresAt } : saved;
}

function saveSubscriptions({ names }: Subscriber): SavedSession["subscriptions"] {
  const kinds = SUBSCRIPTION_KINDS.filter((kind) => names[kind].size !== 0);
  return Object.fromEntries(kinds.map((kind) => [kind, [...names[kind]]]));
}

/**
 * Restores a saved state on a new connection, and sends nothing. Returns the reason to close the
 * connection if its login is no longer valid, or this node lacks its database.
 */
export function restoreSession(
  host: CommandHost,
  client: ClientHandle,
  saved: SavedSession,
  prints: LoginPrints,
): ClosingReason | undefined {
  const { session } = client;
  const { login, subscriptions } = saved;
  // The client can continue its series on another connection, even if this one is closed.
  if (saved.series !== undefined) session.writeSeries = host.writeSeries.restore(saved.series);
  if ((saved.fields.database ?? 0) >= host.keyspaces.count) return "database";
  if (login === undefined) session.dismiss();
  else if (typeof login === "string") {
    if (login !== prints.password) return "password";
    const { user = DEFAULT_USER } = saved;
    if (!host.access.hasUser(user)) return "user";
    host.access.admitAs(session, user);
  } else {
    const ticket = restoreTicket(login, prints);
    if (ticket === undefined || !host.access.readmit(client, ticket)) return "ticket";
  }
  // The object may have started with other users since the state was saved.
  if (session.user?.permissions && !allowsPushes(session.user.permissions, saved)) return "user";
  // A loop is faster than Object.assign() on an object with setters.
  const fields: Record<PlainField, unknown> = session;
  for (const name of Object.keys(saved.fields) as PlainField[]) fields[name] = saved.fields[name];
  if (session.replies !== "on") setReplies(session, session.replies);
  if (subscriptions !== undefined) {
    const subscriber = new Subscriber(client, host.channels);
    session.subscriber = subscriber;
    for (const kind of SUBSCRIPTION_KINDS) {
      for (const name of subscriptions[kind] ?? []) host.channels.subscribe(subscriber, kind, name);
    }
    // No confirmation follows, so no output needs to wait for the other members.
    subscriber.hasChanged = false;
    session.noteSubscriptions();
  }
  if (saved.followsMembers) host.membersNews.follow(client);
  if (saved.following !== undefined) session.follow(host.changes.restore(client, saved.following));
  if (saved.feed !== undefined) PageFeed.revive(host, session, saved.feed);
  return undefined;
}

/** Returns true if permissions allow the saved subscriptions, change stream and offline page. */
function allowsPushes(permissions: Permissions, { subscriptions, following, feed }: SavedSession) {
  const meets = (kind: Need["kind"], names: readonly string[], database: number) =>
    names.every((name) => permissions.meets({ kind, name }, database));
  const [database, keys, prefixes] = following?.followed ?? [0, [], []];
  return (
    meets("read", keys, database) &&
    meets("prefix", prefixes, database) &&
    (feed === undefined || meets("prefix", feed.prefixes, feed.database)) &&
    SUBSCRIPTION_KINDS.every((kind) =>
      (subscriptions?.[kind] ?? []).every((name) =>
        permissions.meetsForChannel(subscriptionNeed(kind, name)),
      ),
    )
  );
}

/** Returns undefined if the ticket's key is no longer configured. */
function restoreTicket(saved: SavedTicket, prints: LoginPrints): Ticket | undefined {
  const { subject, key, claim } = saved;
  const expiresAt = saved.boundUntil ?? saved.expiresAt;
  const grant = readGrant(claim);
  if (typeof grant === "string") return undefined;
  for (const [print, fingerprint] of prints.keys) {
    if (fingerprint === key) return { subject, expiresAt, print, grant };
  }
  return undefined;
}
