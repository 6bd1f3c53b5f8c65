// What clients and operators have seen in one round, and which faults were caused. The checker knows
// nothing else. Times are in ms of performance.now(), and members are numbered from 0.
import type { Call } from "../../bench/client-failover/one-url/checker.ts";
import type { FaultKind, Mode } from "./plan.ts";

export interface Interval {
  readonly began: number;
  readonly ended: number;
}

/** A fault was in effect from `began` to `ended`, and may have been so from `announced`. */
export interface Fault extends Interval {
  readonly kind: FaultKind;
  readonly announced: number;
  readonly member: number;
  readonly peers: readonly number[];
  /** True if the member could not run, or could not reach any client. */
  readonly isolates: boolean;
  /** The times in which the cluster could have survived less than without the fault. */
  readonly costly: readonly Interval[];
}

/** One connection of a client, from its login on. */
export interface Session {
  readonly opened: number;
  closed?: number;
  /** Undefined if the connection went through the balancer, and never told its member. */
  member?: number;
}

export interface Client {
  readonly name: string;
  readonly route: "balancer" | "sentinel" | "direct";
  /** True if it reads large values. These wait while the budget of all clients is exceeded. */
  readonly hasLargeReplies?: boolean;
  readonly successes: number[];
  readonly errors: { at: number; text: string }[];
  readonly sessions: Session[];
}

/** The calls on registers or on a list of jobs. Each call belongs to one client. */
export interface Workload {
  readonly clients: { client: Client; calls: readonly Call[] }[];
}

/** A write and a read on a new connection to one member. */
export interface Probe extends Interval {
  readonly error?: string;
}

export interface Answer extends Interval {
  /** `ready` or the verdict of status. Otherwise the reason, or undefined without an answer. */
  readonly text: string | undefined;
}

export interface Message {
  readonly at: number;
  /** The member of the publisher, or undefined for the publisher behind the balancer. */
  readonly from: number | undefined;
  /** Names the connections of the publisher and of the subscriber. */
  readonly stream: string;
  /** Rises with each message of a publisher. */
  readonly number: number;
}

export interface Subscriber {
  readonly client: Client;
  /** The times at which its PING was answered. */
  readonly pongs: number[];
  readonly messages: Message[];
}

export interface MemberHistory {
  readonly probes: Probe[];
  readonly readiness: Answer[];
  readonly verdicts: Answer[];
  /** The times at which a PUBLISH at this member was answered. */
  readonly published: number[];
  /** The subscriber that is connected to this member. */
  subscriber?: Subscriber;
  /** The times at which the process exited by itself, or ignored SIGTERM. */
  readonly incidents: { at: number; text: string }[];
  peakMemoryMiB: number;
}

export interface History {
  readonly mode: Mode;
  readonly limits: { readonly maxMemoryMiB: number; readonly inFlightBudgetMiB: number };
  readonly faults: Fault[];
  readonly members: readonly MemberHistory[];
  readonly clients: Client[];
  readonly workloads: Workload[];
  readonly subscribers: Subscriber[];
  /** The values and messages that differed from what was written. */
  readonly wrongBytes: string[];
  /** True if the users have read all their data back at the end, and emptied their lists. */
  isReadBack: boolean;
  /** How often the slow command has run, if the round had one. */
  slowCommandRuns?: number;
  /** The times at which the test's own process did not run. */
  readonly stalls: Interval[];
  /** The times in which a member mostly waited for a processor. */
  readonly overloads: Interval[];
}

export function emptyHistory(mode: Mode, limits: History["limits"]): History {
  const members = [0, 1, 2].map(() => ({
    probes: [],
    readiness: [],
    verdicts: [],
    published: [],
    incidents: [],
    peakMemoryMiB: 0,
  }));
  const lists = { faults: [], clients: [], workloads: [], subscribers: [], wrongBytes: [] };
  return { mode, limits, members, ...lists, isReadBack: false, stalls: [], overloads: [] };
}
