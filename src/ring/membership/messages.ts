/**
 * What members say to each other about the topology: JSON in REQUEST_KIND.topology. Only links with
 * MEMBERS_CHANGE carry it.
 */
import { parseObject } from "../../link/host-frame.ts";
import type { Accepted, Ballot, Runs, ToldVotes, Vote } from "./ballots.ts";
import type { TopologyDocument } from "./document.ts";
import type { Departure } from "./following.ts";
import type { JoinOptions } from "./plans.ts";

/** How far a member is with a version. */
export interface Progress {
  readonly version: number;
  /** It holds all that it is to hold when the change is over. */
  readonly isReady: boolean;
  /** It holds nothing that is not its own. */
  readonly isClean: boolean;
  /** It has a link with each member that comes. */
  readonly isLinked: boolean;
  /** How long it will copy, in ms, as far as that can be told; left out: it does not. */
  readonly leftMs?: number | undefined;
  /**
   * What else than members has to let go of those that leave, and what an operator can do, for
   * people; left out: nothing has.
   */
  readonly waitsFor?: string | undefined;
}

/** What an operator wants of a member. */
export interface MemberChangeRequest {
  /**
   * leave: it is up, and goes when others have its data. remove: it is down, and does not come
   * back.
   */
  readonly action: "leave" | "remove";
  /** Where its peers reach it, "host:port", or its place, "datacenter/rack/…". */
  readonly member: string;
  readonly accepts?: AcceptedLosses | undefined;
}

/** What an operator has named that may be lost. */
export interface AcceptedLosses {
  /** Groups of collections. */
  readonly groups?: readonly string[];
  /** Copies of all data: racks as "datacenter/rack", and datacenters. */
  readonly copies?: readonly string[];
  /** Addresses of members that are down, with the writes that nobody else has. */
  readonly writes?: readonly string[];
}

/** Several members that come and go at once. Members are named as in MemberChangeRequest. */
export interface WantedChange {
  /** `instead`: a member that goes, whose place this one takes. */
  readonly adds: readonly (JoinOptions & { readonly instead?: string | undefined })[];
  readonly removes: readonly string[];
  readonly accepts?: AcceptedLosses | undefined;
}

/** The request of a node that was started with --join. */
export interface JoinRequest extends JoinOptions {
  /** Whether its clients must authenticate. Releases that do not check this leave it out. */
  readonly requiresAuth?: boolean | undefined;
}

export interface AskedVote {
  /**
   * The digest of the processes that the asker knows: who knows the same leaves them out of its
   * answer.
   */
  readonly knows: string;
}

/** A Vote as it is answered. */
export interface ToldVote extends Omit<Vote, "runs"> {
  /** Left out: those that the asker knows. */
  readonly runs?: Runs | undefined;
}

export type TopologyMessage =
  /** Gets no answer. */
  | ({ readonly type: "has" } & Progress)
  /** The answer is the newest document, or what has changed since this version of it. */
  | { readonly type: "get"; readonly since?: number }
  /** For who is too far behind. Gets no answer. */
  | { readonly type: "newest"; readonly document: TopologyDocument }
  | { readonly type: "votes" }
  | ({ readonly type: "promise"; readonly version: number; readonly ballot: Ballot } & AskedVote)
  | ({ readonly type: "accept"; readonly accepted: Accepted } & AskedVote)
  | ({ readonly type: "join" } & JoinRequest)
  /** Asks whether clients of the member must authenticate. */
  | { readonly type: "requires-auth" }
  /** Of a member that comes: the present change is to be called off. The answer is what was. */
  | { readonly type: "cancel" }
  /** Asks what would be lost with members. */
  | ({ readonly type: "may-go" } & Departure);

/** The answers to those that get one. */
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
    /** Whether the cluster requires clients to authenticate. Older releases omit it. */
    readonly membersRequireAuth?: boolean | undefined;
  };
}

export const encodeMessage = (content: unknown): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(content));

/** Undefined for bytes that are no message. */
export const decodeMessage = (body: Uint8Array): TopologyMessage | undefined =>
  parseObject(body) as TopologyMessage | undefined;

/** Of a member of this build, which has checked what it says. */
export const decodeAnswer = <Answer>(body: Uint8Array): Answer =>
  JSON.parse(new TextDecoder().decode(body)) as Answer;
