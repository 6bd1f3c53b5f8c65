/** What the keeper of the topology is given, and what it tells operators. */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { LinkRequests } from "../../link/requests.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { Peers } from "../peers/peers.ts";
import type { Placement } from "../placement/placement.ts";
import type { Member, ReplicaSet, Topology } from "../placement/topology.ts";
import type { Outboxes } from "../quorum/outboxes.ts";
import type { Votes } from "./ballots.ts";
import type { TopologyChange, TopologyDocument } from "./document.ts";
import type { HeldData } from "./forecast.ts";
import type { ForeignRecords } from "./foreign.ts";
import type { Progress, TopologyMessage } from "./messages.ts";
import type { MovingCopies } from "./moving.ts";
import type { PersistedTopology } from "./persisted.ts";
import type { JoinOptions } from "./plans.ts";

export interface TopologyKeeperParts {
  readonly ring: {
    readonly topology: Topology;
    readonly placement: Placement;
    readonly sets: readonly ReplicaSet[];
    readonly runId: string;
    readonly isFenced: boolean;
  };
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly peers: Peers;
  readonly requests: LinkRequests;
  readonly outboxes: Outboxes;
  /** What was kept of the last process. */
  readonly persisted: PersistedTopology | undefined;
  readonly votes: Votes | undefined;
  readonly persistence: Persistence | undefined;
  readonly copies: () => MovingCopies;
  readonly foreign: ForeignRecords;
  /** Why members cannot come and go here; undefined: they can. */
  unavailableReason(): string | undefined;
  /** Why a node cannot be a member, by how it was started; undefined: it can. */
  refusalOf(joining: JoinOptions): string | undefined;
  /** Whether clients of this node must authenticate. */
  requiresAuth(): boolean;
  /** What this node holds, as it is now. */
  held(): HeldData;
  /** This node is no member any more. */
  left(): void;
  /** Has the ring work with a document from now on. */
  install(document: TopologyDocument, before: TopologyDocument): void;
}

/** The keeper of the topology, as wishes need it. */
export interface DecidingKeeper {
  readonly document: TopologyDocument;
  readonly decisions: { readonly lacksVotes: boolean };
  /** What a member has said last of how far it is. */
  toldBy(member: Member): Progress | undefined;
  /** Has the members decide on the next version; undefined: too few answer. */
  decide(next: TopologyDocument): Promise<TopologyDocument | undefined>;
  /** Undefined: the member does not answer. */
  ask(index: number, message: TopologyMessage): Promise<unknown>;
}

/** A change of the members as operators see it. */
export interface ChangeUnderWay extends Pick<TopologyChange, "what" | "since" | "step"> {
  readonly version: number;
  /** Records that have come to this node for it. */
  readonly copiedRecords: number;
  /** How long members will still copy, in ms; left out: nobody does, or can tell. */
  readonly leftMs?: number | undefined;
  /** What it waits for, and what an operator can do, for people; left out: it goes on by itself. */
  readonly waitsFor?: string | undefined;
}

export function underWay(
  { change, version }: TopologyDocument,
  copiedRecords: number,
  leftMs: number | undefined,
  waitsFor: string | undefined,
): ChangeUnderWay | undefined {
  if (change === undefined) return undefined;
  const { what, since, step } = change;
  return {
    what,
    since,
    step,
    version,
    copiedRecords,
    ...(leftMs !== undefined && { leftMs }),
    ...(waitsFor !== undefined && { waitsFor }),
  };
}
