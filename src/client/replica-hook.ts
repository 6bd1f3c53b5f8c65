/** The interface through which a client uses a replica, whose code it does not import. */
import type { Runtime } from "../base/runtime.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { NodeConnection } from "./pipelined-client.ts";
import type { Replica } from "./replica-api.ts";

/** The parts of a client that its replica uses. */
export interface ReplicaClient {
  readonly runtime: Pick<
    Runtime,
    "now" | "monotonic" | "randomBytes" | "after" | "every" | "application"
  >;
  readonly codec: ClientCodec;
  /** Returns the connection of commands without options, and opens it if necessary. */
  readonly main: () => NodeConnection;
}

export interface ReplicaHook {
  /** Returns the connection that the client must use in place of a newly opened one. */
  wrap(connection: NodeConnection, isMain: boolean): NodeConnection;
  close(): void;
}

/** The internal type of the option `replica`. It creates a separate replica for each client. */
export interface ReplicaFactory {
  /** Opens no connection, and starts no timer. */
  attach(client: ReplicaClient): Replica & ReplicaHook;
}
