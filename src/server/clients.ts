// The registry of connected clients, used by CLIENT LIST, CLIENT KILL, INFO and the metrics.
// Listeners add and remove the entries.

import type { Release } from "../engine/client.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ClientState } from "./client-state.ts";
import type { SubscribedClient } from "./messages/subscriber.ts";
import { isHidden, type OwnRole } from "./own-connections.ts";

/**
 * A limit for which a client is disconnected: the size of a request, its own unread replies, or the
 * budget for the buffers of all clients.
 */
export type BufferLimit = "input" | "output" | "budget";

/** The node's account of the memory that it holds for clients. */
export interface ClientBudget {
  /** Returns the current totals, in bytes. */
  measure(): Record<"input" | "output" | "state", number>;
  /** Returns true if a command may leave this many more bytes behind. */
  admitsState(bytes: number): boolean;
}

/** A connected client, as exposed by its listener. */
export interface ClientHandle extends SubscribedClient {
  readonly session: ClientState;
  /** Set if the node has opened the connection itself. */
  readonly role?: OwnRole | undefined;
  /** Bytes received and sent since the client connected. */
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** The number of commands that have been run, queued or refused. */
  readonly commandCount: number;
  /** The number of reads from the client's stream, and of writes to it. */
  readonly reads: number;
  readonly writes: number;
  /** Set if the client is being disconnected because of a limit. */
  readonly exceededLimit: BufferLimit | undefined;
  /** Bytes of incomplete commands in the input buffer. */
  readonly pendingInputBytes: number;
  /** Bytes of replies that the client has not read yet. */
  readonly pendingOutputBytes: number;
  /** Time of the last byte received, in ms since the epoch. */
  readonly lastInputAt: number;
  /** True if a backend pushes messages to the client. */
  readonly isSubscribed: boolean;
  /** True if no more input is expected. The connection closes once all replies are sent. */
  readonly isFinishing: boolean;
  /** True if a command has started and its reply is not complete yet. */
  readonly awaitsReply: boolean;
  /** True if the connection is finishing because the node is shutting down. */
  readonly isStopping?: boolean;
  /** Counts commands that skip the dispatcher. `last` is the name of the last. */
  countCommands(commands: number, last: string): void;
  /** Closes the connection, either immediately or after pending replies have been sent. */
  kill(afterReplies: boolean): void;
  /** Records the reason why the connection is about to be closed. */
  explain(why: ClosingReason): void;
  /** Answers the commands already received, then closes the connection. */
  finish(): void;
  /** While a client is blocked on keys or paused, its input is read further, so that its close is noticed. */
  setBlocked?(isBlocked: boolean): void;
}

interface Waiting {
  readonly release: Release;
  /**
   * Cancels the wait because the client no longer needs the reply. Returns false if the wait ends
   * only later, and the connection must stay open for a reply until then.
   */
  readonly giveUp: (() => unknown) | undefined;
  readonly hasTimeout: boolean;
}

type Traffic = "inputBytes" | "outputBytes" | "reads" | "writes";

/** The IDs of the largest cluster are still safe integers. */
const IDS_PER_MEMBER = 10 ** 12;

export class ClientRegistry {
  readonly #handles = new Map<number, ClientHandle>();
  readonly #waiting = new Map<number, Waiting>();
  readonly #onAdd: ((handle: ClientHandle) => void)[] = [];
  #hiddenCount = 0;
  #closedHiddenInputBytes = 0;
  /** The traffic of the connections that have closed. */
  readonly #closed: Record<Traffic, number> = {
    inputBytes: 0,
    outputBytes: 0,
    reads: 0,
    writes: 0,
  };
  /** The total number of clients that were disconnected because of each limit. */
  readonly disconnected: Record<BufferLimit, number> = { input: 0, output: 0, budget: 0 };
  /** Undefined on a node without listeners. */
  budget: ClientBudget | undefined;
  /** Added to the ID of each new client. */
  idBase = 0;
  /** The total number of accepted connections. */
  accepted = 0;
  /** The total number of rejected connections. */
  rejected = 0;

  /**
   * Keeps the IDs of later clients apart from those of other nodes. Each member of a cluster has its
   * own range, in which it starts at a random point, so that IDs from before a restart stay unused.
   * `runId` is the node's random identifier in hexadecimal.
   */
  useUniqueIds(runId: string, member = 0): void {
    const random = Number.parseInt(runId.slice(0, 12), 16) % (IDS_PER_MEMBER / 2);
    this.idBase = member * IDS_PER_MEMBER + random;
  }

  add(handle: ClientHandle): void {
    if (isHidden(handle.role)) this.#hiddenCount++;
    else this.accepted++;
    this.#handles.set(handle.session.facts.id, handle);
    for (const listener of this.#onAdd) listener(handle);
  }

  remove(handle: ClientHandle): void {
    const { id } = handle.session.facts;
    if (!this.#handles.delete(id)) return;
    if (isHidden(handle.role)) {
      this.#hiddenCount--;
      this.#closedHiddenInputBytes += handle.inputBytes;
    }
    this.giveUp(id);
    this.#waiting.delete(id);
    for (const name of Object.keys(this.#closed) as Traffic[]) this.#closed[name] += handle[name];
    if (handle.exceededLimit !== undefined) this.disconnected[handle.exceededLimit]++;
  }

  /** Calls `listener` for every client that connects from now on. */
  onAdd(listener: (handle: ClientHandle) => void): void {
    this.#onAdd.push(listener);
  }

  get(id: number): ClientHandle | undefined {
    return this.#handles.get(id);
  }

  /** Iterates over all connections, including hidden ones, oldest first. */
  [Symbol.iterator](): Iterator<ClientHandle> {
    return this.#handles.values();
  }

  /** The number of clients. */
  get size(): number {
    return this.#handles.size - this.#hiddenCount;
  }

  /** The number of clients in a blocking command. */
  get blocked(): number {
    return this.#waiting.size;
  }

  /** The number of blocked clients whose wait has a timeout. */
  get blockedWithTimeout(): number {
    return [...this.#waiting.values()].filter(({ hasTimeout }) => hasTimeout).length;
  }

  isWaiting(id: number): boolean {
    return this.#waiting.has(id);
  }

  /**
   * Marks a client as blocked. `release` unblocks it, and `giveUp` is called if it disconnects.
   * Pass undefined as `release` when the client is no longer blocked.
   */
  setWaiting(
    id: number,
    release: Release | undefined,
    giveUp?: () => unknown,
    timeoutMs = 0,
  ): void {
    if (release === undefined) this.#waiting.delete(id);
    else this.#waiting.set(id, { release, giveUp, hasTimeout: timeoutMs !== 0 });
    if (release === undefined) this.#handles.get(id)?.setBlocked?.(false);
    else if (giveUp !== undefined) void Promise.resolve().then(() => this.#noteBlocked(id));
    if (giveUp === undefined || this.#handles.get(id)?.isFinishing === false) return;
    // The client disconnected while its command was in flight. Cancel the wait, or an element would
    // be popped and lost.
    void Promise.resolve().then(() => {
      const handle = this.#handles.get(id);
      if (handle === undefined) this.giveUp(id);
      else handle.finish();
    });
  }

  /** The dispatcher records a blocking command only after that command has begun to wait. */
  #noteBlocked(id: number): void {
    const handle = this.#handles.get(id);
    if (handle?.session.awaitsElement && this.#waiting.has(id)) handle.setBlocked?.(true);
  }

  /**
   * Cancels the wait of a client that will not read its reply. Returns false if the client has no
   * wait that can be cancelled.
   */
  giveUp(id: number): boolean {
    const waiting = this.#waiting.get(id);
    if (waiting?.giveUp === undefined) return false;
    this.#waiting.delete(id);
    return waiting.giveUp() !== false;
  }

  /** Unblocks a client. Returns false if no client with this ID is blocked. */
  release(id: number, reason: "timeout" | "error"): boolean {
    return this.#waiting.get(id)?.release(reason) ?? false;
  }

  /** Total bytes received from all clients, including closed connections. */
  get inputBytes(): number {
    let bytes = this.#closed.inputBytes;
    for (const handle of this.#handles.values()) bytes += handle.inputBytes;
    return bytes;
  }

  /** Like inputBytes, without the hidden connections. */
  get visibleInputBytes(): number {
    let bytes = this.inputBytes - this.#closedHiddenInputBytes;
    for (const handle of this.#handles.values())
      if (isHidden(handle.role)) bytes -= handle.inputBytes;
    return bytes;
  }

  /** Total bytes sent to all clients, including closed connections. */
  get outputBytes(): number {
    let bytes = this.#closed.outputBytes;
    for (const handle of this.#handles.values()) bytes += handle.outputBytes;
    return bytes;
  }

  /** Returns the total reads from all clients or writes to them, including closed connections. */
  total(name: "reads" | "writes"): number {
    let count = this.#closed[name];
    for (const handle of this.#handles.values()) count += handle[name];
    return count;
  }
}
