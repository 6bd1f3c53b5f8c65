/** The dependencies of TopologyKeeper, and the status that it reports to operators. */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { DirectoryWatch } from "../../group/links/links.ts";
import type { LinkRequests } from "../../link/requests.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { Peer, Peers } from "../peers/peers.ts";
import type { Placement } from "../placement/placement.ts";
import type { Member, ReplicaSet, Topology } from "../placement/topology.ts";
import type { Votes } from "./ballots.ts";
import type { TopologyChange, TopologyDocument } from "./document.ts";
import type { HeldData } from "./forecast.ts";
import type { ForeignRecords } from "./foreign.ts";
import type { Progress, TopologyMessage } from "./messages.ts";
import type { PersistedTopology } from "./persisted.ts";
import type { JoinOptions } from "./plans.ts";
import type { SharedSettings } from "./shared-settings.ts";

/** The copying of the data that a membership change assigns to this node. */
export interface CopyProgress {
  /** True if this node has all the data assigned to it. */
  readonly isDone: boolean;
  /** The estimated remaining time, in ms. Undefined if there is no estimate. */
  readonly leftMs: number | undefined;
  /** The number of records received for the current change. */
  readonly records: number;
  /** True if this node has copied the ranges that it gains. */
  readonly hasNewRanges: boolean;
  tick(): void;
}

export interface TopologyKeeperParts {
  readonly ring: {
    readonly topology: Topology;
    readonly placement: Placement;
    readonly sets: readonly ReplicaSet[];
    readonly runId: string;
    readonly isFenced: boolean;
    readonly rollback?: Pick<DirectoryWatch, "markVote">;
  };
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly peers: Peers;
  readonly requests: LinkRequests;
  readonly outboxes: { flush(peer: Peer): void };
  readonly readiness: { isDatacenterClosing: boolean; publish(): void };
  /** The topology that the previous process persisted. */
  readonly persisted: PersistedTopology | undefined;
  readonly votes: Votes | undefined;
  readonly persistence: Persistence | undefined;
  readonly copies: () => CopyProgress;
  readonly foreign: ForeignRecords;
  /**
   * Returns the reason why membership changes are unavailable, or undefined if they are available.
   */
  unavailableReason(): string | undefined;
  /** Returns what keeps the cluster from the latest ring format, or undefined if it has switched. */
  pendingFormat(): string | undefined;
  /** Returns the reason why a node with these options cannot join, or undefined if it can. */
  refusalOf(joining: JoinOptions): string | undefined;
  /** Returns the reason why the ring cannot have several racks, or undefined if it can. */
  refusalOfRacks?(): string | undefined;
  /** Returns true if clients of this node must authenticate. */
  requiresAuth(): boolean;
  /** Returns the settings that a joining node takes from this member. */
  sharedSettings(): SharedSettings;
  /** Describes the data that this node currently holds. */
  held(): HeldData;
  /** Repairs this node's ranges. Resolves to false if a replica could not be compared. */
  repairRanges(): Promise<boolean>;
  /** Returns true if this node has hints for a member, or has yet to report writes that it missed. */
  isOwed(member: Member): boolean;
  /** Returns true while this node has to fetch missed writes or omitted values from a member. */
  isFetchingFrom(member: Member): boolean;
  /** Returns true if this node may lack writes that its memory or its disk could not store. */
  lacksUnstored(): boolean;
  /** Called when this node is no longer a member. */
  left(): void;
  /** Switches the ring to a new topology document. */
  install(document: TopologyDocument, before: TopologyDocument): void;
}

/** The part of TopologyKeeper that membership requests use. */
export interface DecidingKeeper {
  readonly document: TopologyDocument;
  readonly decisions: { readonly lacksVotes: boolean };
  /** Returns the progress that a member last reported. */
  toldBy(member: Member): Progress | undefined;
  /** Proposes the next version and returns the decided document, or undefined without a quorum. */
  decide(next: TopologyDocument): Promise<TopologyDocument | undefined>;
  /** Sends a request to a member. Resolves to undefined if the member does not respond. */
  ask(index: number, message: TopologyMessage): Promise<unknown>;
}

/** The status of a membership change, as shown to operators. */
export interface ChangeUnderWay extends Pick<TopologyChange, "what" | "since" | "step"> {
  readonly version: number;
  /** The number of records that this node has received for the change. */
  readonly copiedRecords: number;
  /**
   * The estimated remaining copy time in milliseconds. Omitted if nothing is being copied or there
   * is no estimate.
   */
  readonly leftMs?: number | undefined;
  /**
   * A human-readable description of what blocks the change and what an operator can do. Omitted if
   * the change proceeds on its own.
   */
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
