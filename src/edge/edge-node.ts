/**
 * A node at the edge of a cluster, as in a page of a browser: it dials one member and nobody dials it, owns no tokens and never votes.
 * What it reads and writes goes through that member.
 */
import { callEach } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import { READY_OPTIONS, type ReadyOptions, readOptions } from "../client/call-options.ts";
import { NodeClient } from "../client/node-client.ts";
import { isRefusal } from "../client/stream-client.ts";
import { EdgeConnections, type EdgeConnectionsParts } from "./edge-connections.ts";
import { FollowedKeys, type FollowOptions } from "./followed-keys.ts";
import { type EdgeMemberEvent, type EdgeMemberView, MembersView } from "./members-view.ts";

/** "offline": there is no connection, and another one is tried. */
export type EdgeState = "online" | "offline" | "closed";

/** `reason`: why it is not online. */
export type EdgeStateListener = (state: EdgeState, reason: RingletError | undefined) => void;

export interface EdgeNodeParts extends EdgeConnectionsParts {
  /** What members ask of clients, asked for with each connection; "": nothing. */
  readonly password: () => string;
}

/**
 * It goes on over another connection when one is lost. Commands wait meanwhile, for `timeoutMs` or else 30 s. A read that was under way is sent again; so is
 * a write, to the same run of the same member, which does it once; else it is rejected with OUTCOME_UNKNOWN.
 */
export class EdgeNode extends NodeClient {
  readonly #connections: EdgeConnections;
  readonly #runtime: EdgeNodeParts["runtime"];
  readonly #members = new MembersView();
  readonly #listeners = new Set<EdgeStateListener>();
  #state: EdgeState = "offline";

  constructor(parts: EdgeNodeParts) {
    const connections = new EdgeConnections(parts);
    const { runtime, password } = parts;
    const connect = connections.open.bind(connections);
    super({ runtime, password, connect, name: "edge" });
    this.#connections = connections;
    this.#runtime = runtime;
    connections.onMain({
      online: (connection) => this.#members.follow(connection, () => this.#become("online")),
      offline: (reason) => this.#become("offline", reason),
    });
    this.open();
  }

  get state(): EdgeState {
    return this.#state;
  }

  /** Calls `listener` when the state changes, and with each attempt to connect that fails; returns what ends that. */
  onState(listener: EdgeStateListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Resolves when the node is online and knows the members. Rejects with the reason of `signal` when that is aborted, with what the member
   * says when it refuses the node (WRONGPASS, NOAUTH …), and with CLOSED.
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

  /** The members of the cluster as the member sees them that this node is connected to, or was; none where that is alone. */
  members(): readonly EdgeMemberView[] {
    return this.#members.all;
  }

  /** Calls `listener` when something happens to a member: see MemberEvent. Returns what ends that. */
  onMember(listener: (event: EdgeMemberEvent) => void): () => void {
    return this.#members.onChange(listener);
  }

  /**
   * Keeps a copy of the strings under some keys, to be read at once, until it is closed. Throws RingletError BAD_ARGUMENT where neither
   * prefix nor keys are given, and CLOSED.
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

  /** Ends all that waits, with CLOSED; a write that was under way may have been done (OUTCOME_UNKNOWN). */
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
