/**
 * Lets a standalone node in a Durable Object hibernate. Shortly after the last event, it saves each
 * connection in its socket's attachment, sets an alarm for the next deadline, and pauses the node's
 * periodic timers. The platform may then drop the object at any time, without notice. A new
 * instance revives all connections before it runs a command or removes an expired key.
 *
 * Another object of the isolate may drop the node in the same way, to use its memory.
 */
import type { Timer } from "../../../base/runtime.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import { TICK_MS } from "../../../node-lifecycle/tick-timer.ts";
import { restoreSession, saveSession } from "../../../server/saved-session.ts";
import { EMBEDDED_ADDRESS } from "../../../transport/embedded-address.ts";
import { TEXT_PING, TEXT_PONG } from "../../../transport/text-ping.ts";
import { visibleLog } from "../ineffective-settings.ts";
import type { NodeState } from "../node-storage.ts";
import type { WorkerSocket } from "../platform.ts";
import { isExpiryAwaited, mayHearOfExpiry, nextExpiry } from "./deadlines.ts";
import type { Fingerprints } from "./fingerprints.ts";
import type { PausedTimers } from "./paused-timers.ts";
import { type SavedSocket, SleepingSocket, type SocketOwner } from "./sleeping-socket.ts";
import type { StoredState } from "./stored-state.ts";

/** Distinguishes the node's sockets from those that a subclass accepts. */
export const TAG = "ringlet";
/** The object is idle after this many ms without an event. The time until then is billed. */
const QUIET_MS = 5;
/** The object stays awake for a deadline this close, in ms. An alarm would cost as much. */
const NEAR_MS = 1000;
/** The minimum interval between searches for the next expiry in a table of LARGE_KEYS, in ms. */
const SEARCH_MS = 1000;
const LARGE_KEYS = 10_000;
/** How long an unfinished SCAN keeps the object awake, in ms. A wake restarts the iteration. */
const SCAN_MS = 60_000;
/** The furthest alarm, in ms from now. A key's expiry can exceed the range of the platform. */
const MAX_ALARM_MS = 365 * 24 * 3_600_000;

/** The handlers of the platform that reach the node. A subclass may have replaced them. */
export interface OwnHandlers {
  readonly sockets: boolean;
  readonly alarm: boolean;
}

export interface HibernationParts {
  readonly state: NodeState;
  readonly handlers: OwnHandlers;
  readonly served: ServedNode;
  readonly timers: PausedTimers;
  readonly stored: StoredState;
  readonly prints: Fingerprints;
  /** The time of the alarm that is set, in ms since the epoch. */
  readonly alarmAt: number | undefined;
}

export type SavedSockets = readonly {
  readonly socket: WorkerSocket;
  readonly saved: SavedSocket;
}[];

export class Hibernation implements SocketOwner {
  readonly stored: StoredState;
  readonly #parts: HibernationParts;
  readonly #sockets = new Map<WorkerSocket, SleepingSocket>();
  #alarmAt: number | undefined;
  /** False if an alarm would not reach the node, or if the platform has refused one. */
  #maySetAlarm: boolean;
  #check: Timer | undefined;
  /** True if there was an event since the last check. */
  #wasActive = false;
  /** True if the last check has found a reason to stay awake. */
  #isHeldAwake = false;
  #openRequests = 0;
  #searchedAt = 0;
  #scanPlace = 0;
  #scannedAt = 0;

  constructor(parts: HibernationParts) {
    this.#parts = parts;
    this.stored = parts.stored;
    this.#alarmAt = parts.alarmAt;
    this.#maySetAlarm = parts.handlers.alarm;
    const { node } = parts.served;
    parts.stored.followSettings(node.settings, parts.prints.options);
    node.onTick(() => this.#countPings());
    node.traps.onTrap(() => this.#check?.cancel());
  }

  /** Revives the connections of earlier instances, and catches up on the time asleep. */
  revive(sockets: SavedSockets): void {
    const { served, prints } = this.#parts;
    for (const { socket, saved } of sockets) {
      const sleeping = this.#connect(socket, saved.remoteAddress, saved);
      const { connection } = sleeping;
      if (connection === undefined) continue;
      connection.lastInputAt = saved.lastInputAt;
      const refusal = restoreSession(served.dispatcher, connection, saved.session, prints);
      if (refusal === undefined) sleeping.noteSaved();
      else {
        connection.explain(refusal);
        connection.kill(false);
      }
    }
    this.stored.keepSockets((id) => served.dispatcher.clients.get(id) !== undefined);
    this.#countPings();
    served.node.tick();
    this.noteActivity();
  }

  /** True if accept() can be used. Ordinary sockets keep the object awake. */
  get acceptsSockets(): boolean {
    return this.#parts.handlers.sockets;
  }

  /** Accepts the WebSocket of a new client. */
  accept(socket: WorkerSocket, remoteAddress: string): void {
    const { state } = this.#parts;
    state.setWebSocketAutoResponse(new WebSocketRequestResponsePair(TEXT_PING, TEXT_PONG));
    state.acceptWebSocket(socket, [TAG]);
    this.#connect(socket, remoteAddress);
  }

  #connect(socket: WorkerSocket, remoteAddress: string, saved?: SavedSocket): SleepingSocket {
    const sleeping = new SleepingSocket(socket, remoteAddress, this);
    this.#sockets.set(socket, sleeping);
    sleeping.connection = this.#parts.served.accept(sleeping.stream, false, saved);
    return sleeping;
  }

  forget({ socket, connection }: SleepingSocket): void {
    this.#sockets.delete(socket);
    if (connection !== undefined) this.stored.setSocket(connection.session.id, undefined);
  }

  // ---- Events from the platform ----

  /** Runs a request or an RPC call. The object stays awake until it has finished. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.noteActivity();
    this.#openRequests++;
    try {
      return await work();
    } finally {
      this.#openRequests--;
      if (this.#isHeldAwake) this.noteActivity();
    }
  }

  received(socket: WorkerSocket, message: string | ArrayBuffer): void {
    this.noteActivity();
    this.#sockets.get(socket)?.received(message);
  }

  closed(socket: WorkerSocket, error: Error | undefined): void {
    this.noteActivity();
    this.#sockets.get(socket)?.closed(error);
  }

  alarm(): void {
    this.#alarmAt = undefined;
    this.noteActivity();
  }

  /** Restarts the timers, which first does overdue work such as closing expired tickets. */
  noteActivity(): void {
    const { timers, served } = this.#parts;
    if (this.#check !== undefined && !this.#isHeldAwake) {
      this.#wasActive = true;
      return;
    }
    if (served.isDraining) return;
    this.#check?.cancel();
    this.#scheduleCheck(false);
    this.#countPings();
    timers.resume();
  }

  // ---- Unloading ----

  /** Lets other objects drop the node while it is idle, and then calls `unloaded`. */
  allowUnloading(unloaded: () => void): void {
    const { served, timers } = this.#parts;
    served.node.share!.allowUnloading({
      isIdle: () => this.#isIdle,
      unload() {
        timers.abandon();
        unloaded();
      },
    });
  }

  get #isIdle(): boolean {
    const { served, timers } = this.#parts;
    const isAsleep = this.#check === undefined;
    if (this.#openRequests !== 0 || timers.pendingTasks > (isAsleep ? 0 : 1)) return false;
    if (served.isDraining || !served.node.persisted!.isSaved) return false;
    // Without sockets, the pending check has nothing to save and no alarm to set.
    return (
      isAsleep || (this.#sockets.size === 0 && !this.#hasOtherState(served.node.runtime.now()))
    );
  }

  // ---- Falling asleep ----

  #scheduleCheck(isHeldAwake: boolean): void {
    this.#wasActive = false;
    this.#isHeldAwake = isHeldAwake;
    const delayMs = isHeldAwake ? TICK_MS : QUIET_MS;
    this.#check = this.#parts.served.node.runtime.after(delayMs, () => {
      const { timers, served } = this.#parts;
      if (timers.isAbandoned || served.isDraining) timers.pause();
      else if (this.#wasActive) this.#scheduleCheck(false);
      else if (!this.#prepareToSleep()) this.#scheduleCheck(true);
      else {
        this.#check = undefined;
        timers.pause();
      }
    });
  }

  /** Saves what can be saved. Returns false if the object has to stay awake. */
  #prepareToSleep(): boolean {
    const { served, state } = this.#parts;
    if (this.#openRequests !== 0) return false;
    const now = served.node.runtime.now();
    const isWritten = served.node.persisted!.flush();
    const isSaved = this.#saveSockets(now);
    if (!isWritten || !isSaved || this.#hasOtherState(now)) return false;
    const deadline = this.#nextDeadline(now);
    if (deadline < now + NEAR_MS) return false;
    // While the alarm is taken, each check tries again, because the application may delete it.
    const hasAlarm = this.#maySetAlarm && !state.storage.sharedAlarm.isTaken;
    if (this.#maySetAlarm) this.#setAlarm(deadline);
    return hasAlarm || deadline === Number.POSITIVE_INFINITY;
  }

  /** Saves the connections that have changed. Returns false if one cannot be saved now. */
  #saveSockets(now: number): boolean {
    const { served, prints } = this.#parts;
    let areAllSaved = true;
    // One listener is saved in any case, because its time of saving tells the next instance which
    // expired keys have been reported.
    let needsTime = true;
    for (const sleeping of this.#sockets.values()) {
      const { connection } = sleeping;
      if (sleeping.isSaved && !(needsTime && mayHearOfExpiry(connection!.session))) continue;
      const session = connection?.isAtRest
        ? saveSession(served.dispatcher, connection, prints)
        : undefined;
      if (connection === undefined || session === undefined) {
        areAllSaved = false;
        continue;
      }
      const { id, connectedAt, remoteAddress } = connection.session.facts;
      const { lastInputAt } = connection;
      const listenedAt = mayHearOfExpiry(connection.session) ? now : undefined;
      if (listenedAt !== undefined) needsTime = false;
      sleeping.save({ id, connectedAt, remoteAddress, lastInputAt, listenedAt, session });
    }
    return areAllSaved;
  }

  /** Returns true if the node has state outside its sockets that a wake would lose. */
  #hasOtherState(now: number): boolean {
    const { node, dispatcher } = this.#parts.served;
    const { lastPlace } = node.store.walker;
    if (lastPlace !== this.#scanPlace) this.#scannedAt = now;
    this.#scanPlace = lastPlace;
    if (lastPlace !== 0 && now < this.#scannedAt + SCAN_MS) return true;
    // The other clients are event streams, blocked HTTP requests and ordinary WebSockets.
    let remoteClients = 0;
    for (const { session } of dispatcher.clients) {
      if (session.facts.remoteAddress !== EMBEDDED_ADDRESS) remoteClients++;
    }
    return remoteClients !== this.#sockets.size;
  }

  /** Returns when the node next has to notify or disconnect a client, or Infinity. */
  #nextDeadline(now: number): number {
    const { served } = this.#parts;
    const { idleTimeoutMs } = served.limits;
    let deadline = Number.POSITIVE_INFINITY;
    for (const sleeping of this.#sockets.values()) {
      const { session, isPushedTo, lastInputAt } = sleeping.connection!;
      if (session.ticket !== undefined) deadline = Math.min(deadline, session.ticket.expiresAt);
      if (idleTimeoutMs !== 0 && !isPushedTo) {
        deadline = Math.min(deadline, lastInputAt + idleTimeoutMs);
      }
    }
    if (!isExpiryAwaited(served)) return deadline;
    const keys = served.node.store.databases.reduce((sum, each) => sum + each.volatileSize, 0);
    if (keys > LARGE_KEYS && now < this.#searchedAt + SEARCH_MS) return now;
    this.#searchedAt = now;
    return Math.min(deadline, nextExpiry(served));
  }

  /** Sets or deletes the alarm. An alarm that is too early stays, because each change is billed. */
  #setAlarm(deadline: number): void {
    const { state, served } = this.#parts;
    const at = deadline === Number.POSITIVE_INFINITY ? undefined : Math.ceil(deadline);
    const set = this.#alarmAt;
    const { storage } = state;
    const furthest = served.node.runtime.now() + MAX_ALARM_MS;
    const next = at === undefined ? at : Math.min(at, set ?? furthest);
    // An unchanged time is set again, because the application may have replaced the alarm.
    if (next === undefined && set === undefined) return;
    this.#alarmAt = next;
    const stayAwake = () => {
      this.#alarmAt = undefined;
      if (this.#check === undefined) this.noteActivity();
    };
    const done =
      next === undefined
        ? storage.deleteAlarm()
        : storage.setAlarm(next).then(() => storage.sharedAlarm.isTaken && stayAwake());
    // The platform refuses alarms if the class that has the node in a field has no alarm().
    done.catch((error: Error) => {
      this.#maySetAlarm = false;
      stayAwake();
      visibleLog(served.node.log).warn(
        "Could not set the alarm of the object, which stays awake when it needs one.",
        { reason: error.message },
      );
    });
  }

  /** Counts the text pings that the platform has answered as input, for the idle timeout. */
  #countPings(): void {
    const { state, served } = this.#parts;
    const { idleTimeoutMs } = served.limits;
    if (idleTimeoutMs === 0) return;
    const oldest = served.node.runtime.now() - idleTimeoutMs + NEAR_MS;
    for (const { socket, connection } of this.#sockets.values()) {
      if (connection === undefined || connection.lastInputAt > oldest) continue;
      const pingedAt = state.getWebSocketAutoResponseTimestamp(socket)?.getTime() ?? 0;
      connection.lastInputAt = Math.max(connection.lastInputAt, pingedAt);
    }
  }
}
