/** Reads what an earlier instance of a standalone object has left, before its node is created. */
import type { Logger } from "../../../base/logger.ts";
import type { Runtime } from "../../../base/runtime.ts";
import type { SettingValues } from "../../../base/settings/setting-table.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { Tickets } from "../../../server/tickets/tickets.ts";
import type { Persistence } from "../../../store/persistence.ts";
import type { NodeState } from "../node-storage.ts";
import type { WorkerSocket } from "../platform.ts";
import { fingerprintsOf } from "./fingerprints.ts";
import { Hibernation, type OwnHandlers, type SavedSockets, TAG } from "./hibernation.ts";
import { PausedTimers } from "./paused-timers.ts";
import { closeSocket, savedStateOf } from "./sleeping-socket.ts";
import { StoredState } from "./stored-state.ts";

/** The object that is starting. */
export interface Waking {
  readonly state: NodeState;
  readonly handlers: OwnHandlers;
  /** The socket whose event has woken the object, if any. */
  readonly socket: WorkerSocket | undefined;
}

export interface WakeParts {
  readonly runtime: Runtime;
  readonly persistence: Persistence;
  /** The settings among the object's options. */
  readonly settings: Partial<SettingValues>;
  readonly tickets: Tickets | undefined;
  readonly log: Logger;
}

export interface Wake {
  /** The runtime for the node. */
  readonly runtime: Runtime;
  /** The settings that CONFIG SET has changed. */
  readonly changedSettings: Partial<SettingValues>;
  /** See reportedUpTo(). */
  readonly reportedUpTo: number | undefined;
  /** Revives the sockets. Call it once the node has started, before it accepts any client. */
  revive(served: ServedNode): Hibernation;
}

export async function prepareWake(waking: Waking, parts: WakeParts): Promise<Wake> {
  const { state, handlers } = waking;
  const stored = await StoredState.load(parts.persistence, parts.log);
  const prints = await fingerprintsOf(parts.settings, parts.tickets);
  const alarmAt = (await state.storage.getAlarm()) ?? undefined;
  const sockets = savedSockets(waking, stored);
  const timers = new PausedTimers(parts.runtime);
  return {
    runtime: timers.runtime,
    changedSettings: stored.changedSettings(prints.options, parts.settings),
    reportedUpTo: reportedUpTo(sockets),
    revive(served) {
      const hibernation = new Hibernation({
        state,
        handlers,
        served,
        timers,
        stored,
        prints,
        alarmAt,
      });
      hibernation.revive(sockets);
      return hibernation;
    },
  };
}

/**
 * Returns the sockets of earlier instances in the order of their client IDs, and closes those that
 * cannot be revived.
 */
function savedSockets({ state, socket: waker }: Waking, stored: StoredState): SavedSockets {
  const sockets = new Set(state.getWebSockets(TAG));
  // The platform no longer lists a socket whose end has woken the object.
  if (waker !== undefined) sockets.add(waker);
  const found: SavedSockets[number][] = [];
  for (const socket of sockets) {
    const saved = savedStateOf(socket, stored);
    if (saved === undefined) closeSocket(socket, "stopping");
    else found.push({ socket, saved });
  }
  return found.sort((one, other) => one.saved.id - other.saved.id);
}

/**
 * Returns the time after which expired keys have not been reported to the clients of these sockets,
 * or undefined if none of them listens. Such keys must be loaded, and then removed.
 */
function reportedUpTo(sockets: SavedSockets): number | undefined {
  const time = sockets.reduce((last, { saved }) => Math.max(last, saved.listenedAt ?? 0), 0);
  return time === 0 ? undefined : time;
}
