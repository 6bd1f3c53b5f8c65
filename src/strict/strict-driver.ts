/**
 * Stands in front of a door's feeder: requests on strict databases go to the log, or to a read, as they are, all of a chunk together. What has
 * another way, such as the commands of the session, goes to the feeder behind.
 */

import type { Client, RequestDriver, SessionClient } from "../engine/client.ts";
import type { FeedOutcome, KernelDriver, LaterReply } from "../engine/kernel-driver.ts";
import type { Proposal } from "./entry.ts";
import { joined } from "./proposal-runner.ts";
import type { RequestScanner } from "./request-scanner.ts";

/** What takes the units. */
export interface ProposalTaker {
  /** Longest argument. */
  readonly maxBulkBytes: number;
  /** Whether there is memory for a write of so many bytes. */
  hasRoom(bytes: number): boolean;
  /** Runs a unit of `count` requests; false: the client waits for its answer. */
  serve(client: SessionClient, proposal: Proposal, count: number): boolean | LongRead;
}

/** The last reply is still to come, and what is behind its request was not run. */
export interface LongRead {
  /** Bytes of the unit that are done with. */
  readonly consumed: number;
  readonly later: LaterReply;
}

/** Whose units they are. */
export type ProposalClient = Pick<Client, "database" | "protocol" | "noTouch" | "reads">;

export const proposalOf = (
  { database, protocol, noTouch, reads }: ProposalClient,
  bytes: Uint8Array,
  isRead: boolean,
  readsClock = false,
  runsLua?: boolean,
): Proposal => ({
  database,
  protocol,
  noTouch,
  isRead,
  isTransaction: false,
  readsClock,
  runsLua,
  reads,
  bytes,
});

export class StrictDriver implements RequestDriver {
  readonly #databases: ProposalTaker;
  readonly #behind: KernelDriver;
  readonly #scanner: RequestScanner;
  readonly #outcome: FeedOutcome = {
    consumed: 0,
    later: undefined,
    wanted: 0,
    stopped: false,
    again: undefined,
    broken: false,
  };
  #requests = 0;

  constructor(databases: ProposalTaker, behind: KernelDriver, scanner: RequestScanner) {
    this.#databases = databases;
    this.#behind = behind;
    this.#scanner = scanner;
  }

  get hostCommands(): number {
    return this.#behind.hostCommands + this.#requests;
  }

  scan(...args: Parameters<KernelDriver["scan"]>): number {
    return this.#behind.scan(...args);
  }

  feed(client: SessionClient, parts: readonly Uint8Array[], total: number): FeedOutcome {
    const { session } = client;
    // What is to be refused with MOVED has its own way, command by command.
    const { isMoved } = session;
    if (!session.isPlainAndStrict || (isMoved && session.reads !== "here")) {
      return this.#behind.feed(client, parts, total);
    }
    const databases = this.#databases;
    const scanner = this.#scanner;
    const bytes = joined(parts);
    let at = 0;
    while (!client.mustWait) {
      scanner.scan(bytes, at, databases.maxBulkBytes);
      const { end, count, writes } = scanner;
      if (end === at || (writes && (isMoved || !databases.hasRoom(end - at)))) break;
      const proposal = proposalOf(
        session,
        at === 0 && end === total ? bytes : bytes.subarray(at, end),
        !writes,
        scanner.readsClock,
        scanner.runsLua,
      );
      const served = databases.serve(client, proposal, count);
      // What is behind a long read comes again.
      if (typeof served === "object") {
        scanner.scan(proposal.bytes.subarray(0, served.consumed), 0, databases.maxBulkBytes);
      }
      scanner.tally();
      this.#requests += scanner.count;
      if (typeof served === "object") {
        return { ...this.#outcome, consumed: at + served.consumed, later: served.later };
      }
      at = end;
      if (served && at !== total) continue;
      this.#outcome.consumed = at;
      return this.#outcome;
    }
    const outcome = this.#behind.feed(client, at === 0 ? parts : [bytes.subarray(at)], total - at);
    outcome.consumed += at;
    return outcome;
  }
}
