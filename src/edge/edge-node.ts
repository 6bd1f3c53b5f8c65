/**
 * An edge node connects to a cluster from a place such as a web page. It reads and writes through
 * one member. It accepts no connections, owns no tokens and never votes.
 */
import { callEach } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import { READY_OPTIONS, type ReadyOptions, readOptions } from "../client/call-options.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import { isRefusal } from "../client/stream-client.ts";
import { type EdgeMemberEvent, type EdgeMemberView, MembersView } from "./members-view.ts";
import { RemoteClient, type RemoteClientParts } from "./remote-client.ts";

/** The connection state of an edge node. While "offline", the node keeps trying to reconnect. */
export type EdgeState = "online" | "offline" | "closed";

/** Receives the new state of an edge node. `reason` explains why the node is offline. */
export type EdgeStateListener = (state: EdgeState, reason: RingletError | undefined) => void;

/**
 * A client that connects at once, stays connected, and reports its state and the cluster's members.
 * While the node is offline, commands wait for up to `timeoutMs`, or 30 s by default.
 */
export class EdgeNode<F extends AnyFormat = "bytes"> extends RemoteClient<F> {
  readonly #members: MembersView;
  readonly #listeners = new Set<EdgeStateListener>();
  #state: EdgeState = "offline";

  constructor(parts: RemoteClientParts) {
    super({ ...parts, name: "edge", staysConnected: true });
    this.#members = new MembersView(parts.runtime);
    this.edgeConnections.onMain({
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

  protected override get isOnline(): boolean {
    return this.#state === "online" && super.isOnline;
  }

  /**
   * Closes the node. Pending calls reject with CLOSED. Writes in flight reject with
   * OUTCOME_UNKNOWN, because they may have been applied.
   */
  override async close(): Promise<void> {
    await super.close();
    this.#become("closed");
  }

  #become(state: EdgeState, reason?: RingletError): void {
    if (this.#state === "closed" || (state === this.#state && reason === undefined)) return;
    this.#state = state;
    callEach(this.#listeners, state, reason);
  }
}

const closed = (): RingletError => new RingletError("CLOSED", "the node is closed");
