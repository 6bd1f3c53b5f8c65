/**
 * The messages that members exchange about the topology. They are sent as JSON in
 * REQUEST_KIND.topology.
 */
import { parseObject } from "../../link/host-frame.ts";
import type { Accepted, Ballot, Runs, ToldVotes, Vote } from "./ballots.ts";
import type { StoredRecovery, TopologyDocument } from "./document.ts";
import type { Departure } from "./following.ts";
import type { JoinOptions } from "./plans.ts";
import type { AgreedOptions, SharedSettings } from "./shared-settings.ts";

/** A member's topology version and its progress in the current step. */
export interface Progress {
  readonly version: number;
  /** True if the member has finished the current step, such as copying its new ranges. */
  readonly isReady: boolean;
  /** True if the member has deleted all records that it no longer owns. */
  readonly isClean: boolean;
  /** True if the member has a link to every joining member. */
  readonly isLinked: boolean;
  /** The estimated remaining copy time, in ms. Omitted if the member is not copying. */
  readonly leftMs?: number | undefined;
  /** True while the member delivers or awaits the writes of a leaving member. */
  readonly awaitsWrites?: true | undefined;
  /**
   * A human-readable description of what still depends on the leaving members, and of what an
   * operator can do about it. Omitted if nothing does.
   */
  readonly waitsFor?: string | undefined;
}

/** An operator's request to take a member out of the cluster. */
export interface MemberChangeRequest {
  /**
   * "leave" is for a running member, which exits once other members have its data. "remove" is for
   * a member that is down permanently.
   */
  readonly action: "leave" | "remove";
  /** The member's peer address ("host:port") or its place ("datacenter/rack/…"). */
  readonly member: string;
  readonly accepts?: AcceptedLosses | undefined;
}

/** The losses that an operator has explicitly accepted. */
export interface AcceptedLosses {
  /** The names of collection groups. */
  readonly groups?: readonly string[];
  /** Complete copies of the data: racks, written as "datacenter/rack", and datacenters. */
  readonly copies?: readonly string[];
  /** The addresses of failed members, whose unreplicated writes may be lost. */
  readonly writes?: readonly string[];
}

/**
 * A request to add and remove several members in one change. Members are named as in
 * MemberChangeRequest.
 */
export interface WantedChange {
  /** The members to add. `instead` names a leaving member that the new member replaces. */
  readonly adds: readonly (JoinOptions & { readonly instead?: string | undefined })[];
  readonly removes: readonly string[];
  /** If set, the change is refused unless it directly follows this version of the topology. */
  readonly version?: number | undefined;
  /** Set if the change carries out a plan of `ringlet recover`. */
  readonly recovery?: StoredRecovery | undefined;
  /** True if a member of another rack may replace a single leaving member that is its rack's last. */
  readonly refillsRack?: boolean | undefined;
  readonly accepts?: AcceptedLosses | undefined;
}

/** The request of a node that was started with --join. */
export interface JoinRequest extends JoinOptions {
  /** True for a Durable Object, to which a refusal names options. */
  readonly isObject?: boolean | undefined;
  /** True if the node's clients must authenticate. */
  readonly requiresAuth?: boolean | undefined;
  /** The node's explicit values for what all members must agree on. */
  readonly agreed?: AgreedOptions | undefined;
  /** The node's --maxmemory, or 0 if it has no limit. */
  readonly maxMemoryBytes?: number | undefined;
}

/** The paragraphs that a joining node logs about the effect of its join (growth/growth-report.ts). */
export interface GrowthNotes {
  readonly texts: readonly string[];
  /** True if clients use commands that fail when their keys have different owners. */
  readonly isWarning: boolean;
}

export interface AskedVote {
  /**
   * The digest of the run ids that the proposer knows. A voter that knows the same run ids omits
   * them from its response.
   */
  readonly knows: string;
}

/** A Vote as it is transmitted. */
export interface ToldVote extends Omit<Vote, "runs"> {
  /** Omitted if the proposer knows the same run ids. */
  readonly runs?: Runs | undefined;
}

export type TopologyMessage =
  /** Reports the sender's progress. There is no response. */
  | ({ readonly type: "has" } & Progress)
  /** Requests the newest document, or its difference from version `since`. */
  | { readonly type: "get"; readonly since?: number }
  /** Sends the whole document to a member that is too far behind. There is no response. */
  | { readonly type: "newest"; readonly document: TopologyDocument }
  | { readonly type: "votes" }
  | ({ readonly type: "promise"; readonly version: number; readonly ballot: Ballot } & AskedVote)
  | ({ readonly type: "accept"; readonly accepted: Accepted } & AskedVote)
  | ({ readonly type: "join" } & JoinRequest)
  /** Asks whether clients of the member must authenticate. */
  | { readonly type: "requires-auth" }
  /** Sent by a joining member to cancel the current change. The response describes the change. */
  | { readonly type: "cancel" }
  /** Asks for a SurvivorReport. */
  | { readonly type: "recovery-report" }
  /** See OwnRecovery.advance(). */
  | { readonly type: "recovery-step"; readonly id: string; readonly leads: readonly string[] }
  /** Asks what would be lost if the given members left. */
  | ({ readonly type: "may-go" } & Departure);

/** The response types, by message type. */
export interface TopologyAnswers {
  readonly votes: ToldVotes;
  readonly promise: ToldVote;
  readonly accept: ToldVote;
  readonly cancel: string;
  readonly "may-go": { readonly objection?: string | undefined };
  readonly "requires-auth": boolean;
  readonly join: {
    readonly document: TopologyDocument;
    readonly self: number;
    /** Whether the cluster requires clients to authenticate. */
    readonly membersRequireAuth: boolean;
    /** The settings of the member that answers. */
    readonly settings: SharedSettings;
    /** Omitted for a member that restarts. */
    readonly growth?: GrowthNotes | undefined;
  };
}

export const encodeMessage = (content: unknown): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(content));

/** Decodes a message. Returns undefined if the bytes are not a JSON object. */
export const decodeMessage = (body: Uint8Array): TopologyMessage | undefined =>
  parseObject(body) as TopologyMessage | undefined;

/** Decodes a response without validating it, because the member that sent it is trusted. */
export const decodeAnswer = <Answer>(body: Uint8Array): Answer =>
  JSON.parse(new TextDecoder().decode(body)) as Answer;
