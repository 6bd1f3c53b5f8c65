// The interface through which Raft groups and the cluster-wide map use the links of a ring.

import type { DirectoryWatch } from "../../group/links/links.ts";
import type { LinkSession } from "../../link/link.ts";
import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import type { LongCommands } from "./long-commands.ts";
import type { MemberEvent } from "./peers.ts";

/** The ring's links, for components that send their own messages over them. */
export interface RingLinks
  extends Pick<RingPort, "topology" | "isUp" | "onRequest" | "request" | "dnode"> {
  /** The maximum size of a request, without the header of its frame. By default there is no limit. */
  readonly maxBodyBytes?: number;
  readonly rollback?: DirectoryWatch;
  readonly longCommands: Pick<LongCommands, "workedAt" | "workedMs" | "progress">;
  /** Returns the open session with a member, or undefined. */
  linkTo(member: Member): LinkSession | undefined;
  /**
   * Returns the Runtime.monotonic() time of the latest data from a member, if that data has left a
   * frame of at least `minBytes` incomplete. With 0, any data counts.
   */
  arrivingAt(member: Member, minBytes: number): number | undefined;
  /** Returns the length of the frame of which a member has sent only the start, or 0. */
  awaitedBytes(member: Member): number;
  /** Calls `listener` for each member event. Returns a function that removes the listener. */
  onMembers(listener: (event: MemberEvent) => void): () => void;
  /**
   * Sends a host request that has no response. The frame is dropped if there is no link to the
   * member. The caller may reuse the buffer after the call.
   */
  tell(member: Member, frame: Uint8Array): void;
}
