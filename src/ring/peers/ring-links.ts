// The interface through which Raft groups and the cluster-wide map use the links of a ring.

import type { DirectoryWatch } from "../../group/links/links.ts";
import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import type { MemberEvent } from "./peers.ts";

/** The ring's links, for components that send their own messages over them. */
export interface RingLinks
  extends Pick<RingPort, "topology" | "isUp" | "onRequest" | "request" | "dnode"> {
  /** The maximum size of a request, without the header of its frame. By default there is no limit. */
  readonly maxBodyBytes?: number;
  readonly rollback?: DirectoryWatch;
  /** Calls `listener` for each member event. Returns a function that removes the listener. */
  onMembers(listener: (event: MemberEvent) => void): () => void;
  /**
   * Sends a host request that has no response. The frame is dropped if there is no link to the
   * member. The caller may reuse the buffer after the call.
   */
  tell(member: Member, frame: Uint8Array): void;
}
