/** The interface between the node of a Durable Object and its ring membership. */
import type { ClientCodec } from "../../codec/client-codec.ts";
import type { ServedNode, ServedNodeParts } from "../../doors/served-node.ts";
import type { NodeParts } from "../../node-lifecycle/node.ts";
import type { MeetClusterParts } from "../../node-lifecycle/start/meet-parts.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { NodeStorage } from "./node-storage.ts";

/** The additional parts of a ring member. */
export interface MemberParts {
  /** The cluster name, which tickets may name. meet() updates it for an object that has joined. */
  readonly audiences: readonly string[];
  readonly doors: ServedNodeParts["member"];
  readonly codec: ClientCodec;
  /** Accepts a connection from another member. */
  readonly accept: (stream: ByteStream) => void;
  /** Reads the stored membership, or founds or joins a ring. Rejects like meetCluster(). */
  meet(start: MemberStart): Promise<MetRing>;
}

export interface MemberStart
  extends Pick<MeetClusterParts, "given" | "hasTickets" | "runtime" | "log"> {
  readonly storage: NodeStorage;
  readonly persistence: Persistence;
}

export interface MetRing extends Pick<NodeParts, "cluster" | "defaults"> {
  /** Must be called once the node has started. */
  follow(served: ServedNode, stopped: Stopped): void;
}

/** Reports that the node has closed. With "restart", the next node must not wait for a request. */
export type Stopped = (next?: "restart") => void;
