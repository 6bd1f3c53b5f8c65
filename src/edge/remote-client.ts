/** The client behind createClient() and edge nodes. It reaches a node or cluster over WebSockets. */
import { SettingError } from "../base/settings/setting-error.ts";
import type { Introduce } from "../client/client-connections.ts";
import { NodeClient } from "../client/node-client.ts";
import type { Replica } from "../client/replica-api.ts";
import type { ReplicaFactory, ReplicaHook } from "../client/replica-hook.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import { EdgeConnections, type EdgeConnectionsParts } from "./edge-connections.ts";
import { FollowedKeys, type FollowOptions } from "./followed-keys.ts";

export interface RemoteClientParts extends EdgeConnectionsParts {
  /** The connection name, sent with CLIENT SETNAME. Default: "web". */
  readonly name?: string;
  /** The database of the calls that have no option `database`. Default: 0. */
  readonly database?: number | undefined;
  /** The format of the calls that have no option `as`. */
  readonly as?: AnyFormat | undefined;
  readonly replica?: ReplicaFactory | undefined;
}

/**
 * A client that reconnects automatically, fails over between members and renews its ticket.
 *
 * Reads that were in flight when a connection was lost are retried. An edge node, or a client with
 * several addresses, also retries a write if the member recognizes it and therefore applies it once:
 * the same process does, and any member of a strict cluster. Otherwise the write rejects with
 * OUTCOME_UNKNOWN, as does a transaction in flight.
 */
export class RemoteClient<F extends AnyFormat = "bytes"> extends NodeClient<F> {
  protected readonly edgeConnections: EdgeConnections;
  readonly #replica: (Replica & ReplicaHook) | undefined;

  constructor(parts: RemoteClientParts) {
    const connections = new EdgeConnections(parts, () => this.open());
    const { runtime, name = "web", database, as } = parts;
    // The dialer passes the password to each handshake.
    const password = () => "";
    const connect = (introduce: Introduce, isMain: boolean) => {
      const opened = connections.open(introduce, isMain);
      return this.#replica?.wrap(opened, isMain) ?? opened;
    };
    super({ runtime, name, database, as, password, connect });
    this.edgeConnections = connections;
    const main = () => this.connections.shared({});
    this.#replica = parts.replica?.attach({ runtime, codec: parts.codec, main });
  }

  /** The local copy. Throws RingletError BAD_SETTING if the client has no option `replica`. */
  get replica(): Replica {
    if (this.#replica !== undefined) return this.#replica;
    throw new SettingError("replica", "pass replica() from ringlet/replica to createClient()");
  }

  /**
   * Maintains a local copy of the selected string keys, which you can read synchronously. The copy
   * is updated until you close it. Throws RingletError BAD_ARGUMENT if neither `prefix` nor `keys`
   * is given, or CLOSED.
   *
   * @example
   * const prices = client.follow({ prefix: "price:" });
   * prices.onChange(({ key, value }) => show(key, value));
   */
  follow(options: FollowOptions): FollowedKeys {
    const isOnline = () => this.isOnline;
    const openChanges = this.openChanges.bind(this);
    const parts = { client: this, runtime: this.parts.runtime, isOnline, openChanges };
    return new FollowedKeys(parts, options);
  }

  /** False if pushes may be missing although their connection is open. */
  protected get isOnline(): boolean {
    return !this.edgeConnections.isSilent;
  }

  /**
   * Closes the client. Pending calls reject with CLOSED. Writes in flight reject with
   * OUTCOME_UNKNOWN, because they may have been applied.
   */
  override async close(): Promise<void> {
    this.#replica?.close();
    await super.close();
    this.edgeConnections.close();
  }
}
