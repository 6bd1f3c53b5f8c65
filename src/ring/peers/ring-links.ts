import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import type { MemberEvent } from "./peers.ts";

/**
 * The links of a ring, as those use them who send messages of their own over them: groups and the
 * cluster-wide map.
 */
export interface RingLinks
  extends Pick<RingPort, "topology" | "isUp" | "onRequest" | "request" | "dnode"> {
  /** Calls `listener` when a member changes; returns what ends that. */
  onMembers(listener: (event: MemberEvent) => void): () => void;
  /**
   * Sends the frame of a host request that gets no response; lost where there is no link. Its bytes
   * are the caller's again when this returns.
   */
  tell(member: Member, frame: Uint8Array): void;
}
