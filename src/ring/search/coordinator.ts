/** Decides which members run a search command, and sends them their shares. */
import { RingletError } from "../../base/errors.ts";
import type { Timer } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { type ConsistencyLevel, neededReplicas } from "../../cluster/quorum/levels.ts";
import { QuorumFailure } from "../../cluster/quorum/quorum.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { PATIENT_MS } from "../catch-up/catch-up-driver.ts";
import { rangeUnreachable } from "../commands/ring-error.ts";
import { waitMs } from "../quorum/speculative-retry.ts";
import { assignRanges, LAG, type Share } from "./assignment.ts";
import type { MemberParts } from "./search-ring.ts";
import { SEARCH_FAILED, ShareCodec, type ShareRequest } from "./share-request.ts";
import type { ShareServer } from "./share-server.ts";
import type { Reports, Survey } from "./survey.ts";

/** The members that one attempt asks, and the highest LAG with which they may answer. */
export interface Plan {
  readonly shares: readonly Share[];
  readonly maxLag: number;
  /** The survey on which the plan is based. */
  readonly reports: Reports;
}

/** The attempts that a command has made so far. */
export interface Attempts {
  readonly level: ConsistencyLevel;
  /** When the command began to look for replicas, in ms of Runtime.monotonic(). */
  readonly since: number;
  /** The indexes of the members that have failed, in order. */
  readonly failed: readonly number[];
}

/** A member has not done its share, so the command needs a new plan. */
export class ShareFailure extends RingletError {
  readonly member: Member;

  constructor(member: Member, cause: RingletError) {
    super(
      "RANGE_UNREACHABLE",
      `Dynomite: ${memberName(member)}, which holds a part of the documents, has not answered (${cause.code}), so the reply would be incomplete: try again`,
      { cause },
    );
    this.member = member;
  }
}

/** The fraction of the request timeout for which a query waits for replicas without any lag. */
const GRACE_SHARE = 1 / 4;
const RETRY_MS = 20;

export class Coordinator {
  readonly #parts: MemberParts;
  readonly #survey: Survey;
  readonly #server: ShareServer;
  readonly #codec: ShareCodec;
  /** The lag that has outlasted the grace period. Later queries do not wait for it to end. */
  #lastingLag: number = LAG.none;

  constructor(parts: MemberParts, survey: Survey, server: ShareServer) {
    this.#parts = parts;
    this.#survey = survey;
    this.#server = server;
    this.#codec = new ShareCodec(parts.settings);
  }

  /** Takes a survey. Above DC_ONE, throws QuorumFailure unless a quorum of each range responds. */
  async survey(level: ConsistencyLevel): Promise<Reports> {
    const reports = await this.#survey.take((responded) => !this.missingQuorum(level, responded));
    const failure = level === "DC_ONE" ? undefined : this.missingQuorum(level, reports);
    if (failure !== undefined) throw failure;
    return reports;
  }

  /** Returns the error for a range with too few replicas among some member indexes, if any. */
  missingQuorum(
    level: ConsistencyLevel,
    members: { has(index: number): boolean },
    wasWritten = false,
  ): QuorumFailure | undefined {
    for (const { local } of this.#parts.ring.sets) {
      const need = neededReplicas(level, local.length);
      const got = local.filter(({ index }) => members.has(index)).length;
      if (got < need) return new QuorumFailure(got, need, local.length, wasWritten);
    }
    return undefined;
  }

  /** Returns a plan, or undefined if it is worth waiting for one. Throws RANGE_UNREACHABLE. */
  plan(reports: Reports, { level, since, failed }: Attempts): Plan | undefined {
    const { ring, runtime, settings } = this.#parts;
    const { shares, worst } = assignRanges(ring.placement, reports, failed);
    const waitedShare = (runtime.monotonic() - since) / settings.get("requestTimeoutMs");
    const isGraceOver = waitedShare >= GRACE_SHARE;
    const tolerated = level === "DC_ONE" ? LAG.catchingUp : LAG.possible;
    if (worst.lag <= tolerated) {
      if (worst.lag > this.#lastingLag && !isGraceOver) return undefined;
      this.#lastingLag = worst.lag;
      return { shares, reports, maxLag: isGraceOver ? tolerated : worst.lag };
    }
    const { local } = worst.set;
    if (!local.some(({ index }) => reports.has(index))) throw rangeUnreachable(local);
    if (waitedShare >= 1) throw noCurrentReplica(worst.set);
    return undefined;
  }

  /** Repeats the survey until there is a plan. Throws like survey() and plan(). */
  async replan(attempts: Attempts): Promise<Plan> {
    for (;;) {
      await sleep(this.#parts.runtime, RETRY_MS);
      const plan = this.plan(await this.survey(attempts.level), attempts);
      if (plan !== undefined) return plan;
    }
  }

  /** Resolves to the result of a member's share. Rejects with ShareFailure or SEARCH_FAILED. */
  async send(member: Member, request: ShareRequest, { reports }: Plan): Promise<unknown> {
    try {
      if (member.index === this.#parts.ring.topology.self.index) {
        return await this.#server.serve(request, reports);
      }
      return this.#codec.decode(await this.#request(member, this.#codec.encode(request)));
    } catch (error) {
      const isOfMember = error instanceof RingletError && error.code !== SEARCH_FAILED;
      throw isOfMember ? new ShareFailure(member, error) : error;
    }
  }

  /**
   * The member enforces the query's timeout, and may first have to build the index. The request
   * therefore waits for as long as the failure detector trusts the member.
   */
  #request(member: Member, body: Uint8Array): Promise<Uint8Array> {
    const { ring, runtime, settings } = this.#parts;
    let timer: Timer;
    return new Promise<Uint8Array>((resolve, reject) => {
      const watch = (): void => {
        timer = runtime.after(waitMs(settings), () => {
          if (ring.isDoubted(member)) reject(new RingletError("DEADLINE", "it is not responding"));
          else watch();
        });
      };
      watch();
      ring.request(member, REQUEST_KIND.searchShare, body, PATIENT_MS).then(resolve, reject);
    }).finally(() => timer.cancel());
  }
}

const noCurrentReplica = ({ local }: ReplicaSet): RingletError =>
  new RingletError(
    "RANGE_UNREACHABLE",
    `Dynomite: a part of the documents has no up-to-date replica, so the reply would be incomplete: each of ${local.map(memberName).join(", ")} is down, is catching up or has no search engine. Try again later`,
  );
