/**
 * Records the topology progress that the other members have reported, and closes the links to
 * members that have left.
 */
import type { LinkSession } from "../../link/link.ts";
import type { Member } from "../placement/topology.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import type { Progress } from "./messages.ts";

export class Others {
  readonly #parts: Pick<TopologyKeeperParts, "peers" | "ring" | "runtime">;
  /** The latest report by link. A report is valid only while its session is open. */
  readonly #told = new Map<number, { readonly by: LinkSession; readonly progress: Progress }>();

  constructor(parts: Pick<TopologyKeeperParts, "peers" | "ring" | "runtime">) {
    this.#parts = parts;
  }

  heard(session: LinkSession, progress: Progress): void {
    this.#told.set(session.link, { by: session, progress });
  }

  toldBy({ index }: Member): Progress | undefined {
    const told = this.#told.get(index);
    return told !== undefined && told.by === this.#parts.peers.of(index)?.session
      ? told.progress
      : undefined;
  }

  hasVersion(member: Member, version: number): boolean {
    return (this.toldBy(member)?.version ?? -1) >= version;
  }

  /** Returns true if a member has completed its work for the step with this version. */
  isReady(member: Member, version: number): boolean {
    const told = this.toldBy(member);
    return told?.isReady === true && told.version === version;
  }

  /** Returns true if any connected member may still be using a version older than `version`. */
  mayLag(version: number): boolean {
    const { peers, ring } = this.#parts;
    const members = new Set(ring.topology.members);
    return peers.open.some(
      ({ member }) => members.has(member) && !this.hasVersion(member, version),
    );
  }

  /**
   * Forgets members that have left. If `isLate` is true, also closes their sessions that are still
   * open.
   */
  forgetGone(isLate: boolean): void {
    const { peers, ring, runtime } = this.#parts;
    const { members } = ring.topology;
    // Every member except this node has a peer, so any additional peer is a former member.
    if (peers.count < members.length) return;
    const present = new Set(members);
    const gone = peers.all.filter(({ member }) => !present.has(member));
    if (isLate) for (const { session } of gone) session?.close("it has left the cluster");
    for (const { member, session } of gone) {
      if (session === undefined) this.#told.delete(member.index);
    }
    peers.setMembers(members, runtime.now());
  }
}
