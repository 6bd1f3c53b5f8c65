/**
 * An edge node connects to a cluster from a place such as a web page. It reads and writes through
 * one member. It accepts no connections, owns no tokens and never votes.
 */
import { callEach } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import { READY_OPTIONS, type ReadyOptions, readOptions } from "../client/call-options.ts";
import { NodeClient } from "../client/node-client.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import { isRefusal } from "../client/stream-client.ts";
import { EdgeConnections, type EdgeConnectionsParts } from "./edge-connections.ts";
import { FollowedKeys, type FollowOptions } from "./followed-keys.ts";
import { type EdgeMemberEvent, type EdgeMemberView, MembersView } from "./members-view.ts";

/** The connection state of an edge node. While "offline", the node keeps trying to reconnect. */
export type EdgeState = "online" | "offline" | "closed";

/** Receives the new state of an edge node. `reason` explains why the node is offline. */
export type EdgeStateListener = (state: EdgeState, reason: RingletError | undefined) => void;

export interface EdgeNodeParts extends EdgeConnectionsParts {
  /** Returns the password, or an empty string if there is none. Called for each connection. */
  readonly password: () => string;
  /** The format of the calls that have no option `as`. */
  readonly as?: AnyFormat | undefined;
}

/**
 * A client that reconnects automatically and fails over between members.
 *
 * While the node is offline, commands wait for up to `timeoutMs`, or 30 s by default. Reads that
 * were in flight are retried. A write that was in flight is retried only on the same member
 * process, which applies it once. Otherwise the write rejects with OUTCOME_UNKNOWN, as does any
 * transaction that was in flight.
 */
export class EdgeNode<F extends AnyFormat = "bytes"> extends NodeClient<F> {
  readonly #connections: EdgeConnections;
  readonly #runtime: EdgeNodeParts["runtime"];
  readonly #members: MembersView;
  readonly #listeners = new Set<EdgeStateListener>();
  #state: EdgeState = "offline";

  constructor(parts: EdgeNodeParts) {
    const connections = new EdgeConnections(parts);
    const { runtime, password, as } = parts;
    const connect = connections.open.bind(connections);
    super({ runtime, password, connect, as, name: "edge" });
    this.#connections = connections;
    this.#runtime = runtime;
    this.#members = new MembersView(runtime);
    connections.onMain({
      online: (connection) => this.#members.follow(connection, () => this.#become("online")),
      offline: (reason) => this.#become("offline", reason),
    });
    this.open();
  }

  /** The current connection state. */
  get state(): EdgeState {
    return this.#state;
  }

  /**
   * Calls `listener` on every state change and every failed connection attempt. Returns a function
   * that removes the listener.
   */
  onState(listener: EdgeStateListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Resolves when the node is online and has the member list. Rejects with the reason of `signal`
   * if it is aborted, with the member's error if the member refuses the connection (such as
   * WRONGPASS or NOAUTH), or with CLOSED.
   */
  async ready(options?: ReadyOptions): Promise<void> {
    const { signal } = readOptions(options, READY_OPTIONS);
    if (this.#state === "online") return;
    if (this.#state === "closed") throw closed();
    let end = () => {};
    const online = new Promise<void>((resolve, reject) => {
      end = this.onState((state, reason) => {
        if (state === "online") resolve();
        else if (reason !== undefined && isRefusal(reason)) reject(reason);
        else if (state === "closed") reject(closed());
      });
    });
    await unlessAborted(online, signal).finally(() => end());
  }

  /**
   * Returns the cluster members, as last reported by the connected member. The list is empty when
   * connected to a standalone node.
   */
  members(): readonly EdgeMemberView[] {
    return this.#members.all;
  }

  /**
   * Calls `listener` when the state or health of a member changes. Returns a function that removes
   * the listener.
   */
  onMember(listener: (event: EdgeMemberEvent) => void): () => void {
    return this.#members.onChange(listener);
  }

  /**
   * Maintains a local copy of the selected string keys, which you can read synchronously. The copy
   * is updated until you close it. Throws RingletError BAD_ARGUMENT if neither `prefix` nor `keys`
   * is given, or CLOSED.
   *
   * @example
   * const prices = node.follow({ prefix: "price:" });
   * prices.onChange(({ key, value }) => show(key, value));
   */
  follow(options: FollowOptions): FollowedKeys {
    const isOnline = () => this.#state === "online";
    const openChanges = this.openChanges.bind(this);
    const parts = { client: this, runtime: this.#runtime, isOnline, openChanges };
    return new FollowedKeys(parts, options);
  }

  /**
   * Closes the node. Pending calls reject with CLOSED. Writes in flight reject with
   * OUTCOME_UNKNOWN, because they may have been applied.
   */
  override async close(): Promise<void> {
    await super.close();
    this.#connections.close();
    this.#become("closed");
  }

  #become(state: EdgeState, reason?: RingletError): void {
    if (this.#state === "closed" || (state === this.#state && reason === undefined)) return;
    this.#state = state;
    callEach(this.#listeners, state, reason);
  }
}

const closed = (): RingletError => new RingletError("CLOSED", "the node is closed");
