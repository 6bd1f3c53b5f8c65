/** Saves the state of a halted connection, and restores it on another node. */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { RespConnection } from "../../doors/resp/connection.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import type { StoredScript } from "../../scripts/scripts.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import {
  type LoginPrints,
  restoreSession,
  type SavedSession,
  saveSession,
} from "../../server/saved-session.ts";
import { Tracker, type TrackingOptions } from "../../server/tracking/tracker.ts";
import type { WriteSummary } from "../../server/write-history.ts";

export interface MovedState {
  readonly session: SavedSession;
  readonly isOrderedByKey: boolean;
  readonly transaction: { commands: readonly Uint8Array[][]; isBroken: boolean } | undefined;
  readonly hasWatched: boolean;
  readonly writes: WriteSummary | undefined;
  readonly tracking:
    | { options: TrackingOptions; prefixes: string[]; isChosen: boolean }
    | undefined;
  /** A client that has not reconnected expects its scripts to be cached. */
  readonly scripts: readonly StoredScript[];
}

/** The maximum size of the scripts that move with a connection. */
const MAX_SCRIPT_BYTES = 4 * 1024 * 1024;

/**
 * Returns false for a connection that is tied to its node, as with MONITOR, a change stream, or
 * invalidations that are redirected to a client ID.
 */
export function isMovable({ session, pusherCount }: RespConnection): boolean {
  const { subscriber, tracker, writeSeries, strictSeries } = session;
  const isTracking = tracker?.pending.redirect === 0;
  const movablePushers = subscriber?.isActive || isTracking ? 1 : 0;
  return pusherCount === movablePushers && (writeSeries ?? strictSeries) === undefined;
}

/** Takes the state from a movable connection. The connection keeps only its subscriptions. */
export function takeState(host: Dispatcher, connection: RespConnection): MovedState {
  const { session } = connection;
  const { transaction, tracker, watched, isOrderedByKey } = session;
  const hasWatched = watched.size !== 0;
  const tracking = tracker && {
    options: tracker.options,
    prefixes: [...tracker.prefixes],
    isChosen: tracker.isChosen,
  };
  session.endTransaction();
  tracker?.stop();
  return {
    session: saveSession(host, connection, printsFor(session.ticket?.print))!,
    isOrderedByKey,
    transaction: transaction && { commands: transaction.commands, isBroken: transaction.broken },
    hasWatched,
    writes: host.ring?.holders.history.summaryOf(session),
    tracking,
    scripts: scriptsOf(host),
  };
}

/** Restores a state on a new connection. Resolves to false if its login is not valid here. */
export async function restoreState(
  host: Dispatcher,
  connection: RespConnection,
  state: MovedState,
): Promise<boolean> {
  const { session } = connection;
  const { transaction, tracking } = state;
  const { login } = state.session;
  const hasTicket = typeof login === "object" && host.settings.get("ticketKeysFile") !== "";
  const prints = printsFor(hasTicket ? login.key : undefined);
  if (restoreSession(host, connection, state.session, prints) !== undefined) return false;
  if (host.ring !== undefined && session.levels !== undefined) session.setLevels(session.levels);
  host.ring?.holders.noteMoved(session, state.writes);
  session.isOrderedByKey = state.isOrderedByKey;
  host.scripts?.addAll(state.scripts);
  // This node does not know what has changed since the client watched or cached its keys.
  if (state.hasWatched) {
    session.watched.invalidateAll();
    host.ring?.commands.runs.noteWatching(session.kernelConnection, session.watched);
  }
  if (tracking !== undefined) {
    const tracker = new Tracker(host, connection, tracking.options);
    session.track(tracker);
    tracker.isChosen = tracking.isChosen;
    for (const prefix of tracking.prefixes) host.tracking.addPrefix(tracker, prefix);
    tracker.pending.addAll();
  }
  if (transaction === undefined) return true;
  for (const command of [[fromLatin1("MULTI")], ...transaction.commands]) {
    await host.runWithin(session, command);
    // If MULTI was refused, the commands would run one by one.
    if (connection.closing || session.transaction === undefined) return false;
  }
  if (transaction.isBroken) session.transaction!.break();
  return true;
}

/** Encodes a blocking command with another timeout. */
export function withTimeout(command: readonly Uint8Array[], timeoutMs: number): Uint8Array {
  const word = (index: number) => latin1(command[index]!).toLowerCase();
  const words = [...command];
  if (word(0).startsWith("xread")) {
    for (let i = 1; word(i) !== "streams"; i += word(i) === "group" ? 3 : 1) {
      if (word(i) === "block") words[i + 1] = fromLatin1(String(timeoutMs));
    }
  } else {
    words[word(0).endsWith("mpop") ? 1 : words.length - 1] = fromLatin1(String(timeoutMs / 1000));
  }
  return encodeRequest(words);
}

/** As in Redis, a login outlasts a change of the password. The new node checks a ticket's key. */
const printsFor = (key: string | undefined): LoginPrints => ({
  password: "",
  keys: new Map(key === undefined ? [] : [[key, key]]),
});

/** Returns the cached scripts that fit, with a preference for those from SCRIPT LOAD. */
function scriptsOf({ scripts }: Dispatcher): StoredScript[] {
  const cached = scripts?.cached ?? [];
  let bytes = 0;
  return cached
    .sort((one, other) => Number(other.isLoaded) - Number(one.isLoaded))
    .filter(({ code }) => {
      bytes += code.length;
      return bytes <= MAX_SCRIPT_BYTES;
    });
}
