/**
 * Asks the members of the datacenter for their state before a search. A search reads only one
 * replica of each range, so it must not choose a replica that has missed writes. A replica cannot
 * know that by itself, but the members that failed to send the writes do.
 *
 * Links deliver in order. After a survey, this member has therefore received every write that the
 * responding members sent to it before the survey began. It also has their index definitions.
 *
 * REQUEST_KIND.searchSurvey has an empty body. The response is a MemberReport:
 *
 *   u8 canSearch, u8 isFenced, u8 isCatchingUp, u8 isIndexing, u64 catalogDigest,
 *   owed and reached, each as u16 count and u16 member indexes,
 *   and for each entry of heardAt: u16 member index, u64 age in ms
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";
import type { ReplicatedRecords } from "../../cluster/replicated-metadata/replicated-records.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { waitMs } from "../quorum/speculative-retry.ts";
import type { MemberParts } from "./search-ring.ts";

export interface MemberReport {
  /** False if the member is fenced, or was built without search. */
  readonly canSearch: boolean;
  readonly isFenced: boolean;
  readonly isCatchingUp: boolean;
  /** True while the member builds an index, which delays queries. */
  readonly isIndexing: boolean;
  readonly catalogDigest: bigint;
  /** The members for which the member has undelivered writes. */
  readonly owed: readonly number[];
  /** The members that respond to the member, including itself. */
  readonly reached: readonly number[];
  /**
   * When the member last received data from each other member, in ms of this member's
   * Runtime.monotonic(). The times are too late by the transit time of the report.
   */
  readonly heardAt: ReadonlyMap<number, number>;
}

/** The reports by member index, including this member's own. */
export type Reports = ReadonlyMap<number, MemberReport>;

/** A request that a member has not answered yet. Surveys that begin meanwhile share `next`. */
interface Probe {
  readonly sentAt: number;
  readonly report: Promise<MemberReport | undefined>;
  next?: Promise<MemberReport | undefined>;
}

export class Survey {
  readonly #parts: MemberParts;
  readonly #catalog: ReplicatedRecords;
  readonly #probes = new Map<number, Probe>();

  constructor(parts: MemberParts, catalog: ReplicatedRecords) {
    this.#parts = parts;
    this.#catalog = catalog;
    parts.ring.onRequest(REQUEST_KIND.searchSurvey, () =>
      encodeReport(
        this.#ownReport((member) => this.#isResponsive(member) || this.#isLagging(member)),
        parts.runtime.monotonic(),
      ),
    );
  }

  /**
   * Collects the reports. Slow members are awaited only until the indexes of the members that have
   * responded satisfy `isEnough`, and at most for the request timeout.
   */
  async take(isEnough: (responded: ReadonlySet<number>) => boolean = () => true): Promise<Reports> {
    const { ring, runtime, settings } = this.#parts;
    const { self } = ring.topology;
    const reports = new Map<number, MemberReport>();
    const responded = new Set([self.index]);
    const pending = new Set(this.#others().filter((member) => ring.isUp(member)));
    const deadline = runtime.monotonic() + settings.get("requestTimeoutMs");
    let wake = (): void => {};
    for (const member of pending) {
      void this.#probe(member).then((report) => {
        if (report !== undefined) {
          reports.set(member.index, report);
          responded.add(member.index);
        }
        pending.delete(member);
        wake();
      });
    }
    const hasQuorum = ({ local }: ReplicaSet) =>
      isMajority(
        local.filter(({ index }) =>
          index === self.index ? !ring.isFenced : reports.get(index)?.canSearch,
        ).length,
        local.length,
      );
    const isAwaited = (member: Member) =>
      this.#isResponsive(member) && !(this.#isLagging(member) && ring.sets.every(hasQuorum));
    while (pending.size > 0 && runtime.monotonic() < deadline) {
      if (![...pending].some(isAwaited) && isEnough(responded)) break;
      const timer = runtime.after(waitMs(settings) / CHECKS_PER_WAIT, () => wake());
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
      timer.cancel();
    }
    const own = this.#ownReport((member) => responded.has(member.index) || this.#isLagging(member));
    return new Map(reports).set(self.index, own);
  }

  /** Returns a report that the member makes after this call, or undefined if it fails to. */
  #probe(member: Member): Promise<MemberReport | undefined> {
    const running = this.#probes.get(member.index);
    if (running !== undefined) {
      running.next ??= running.report.then(() => this.#probe(member));
      return running.next;
    }
    const report = this.#request(member).finally(() => this.#probes.delete(member.index));
    this.#probes.set(member.index, { sentAt: this.#parts.runtime.monotonic(), report });
    return report;
  }

  async #request(member: Member): Promise<MemberReport | undefined> {
    const { ring, runtime, settings } = this.#parts;
    const timeoutMs = settings.get("requestTimeoutMs");
    try {
      const body = await ring.request(member, REQUEST_KIND.searchSurvey, NOTHING, timeoutMs);
      const report = decodeReport(body, runtime.monotonic());
      if (report.catalogDigest !== this.#catalog.records.digest)
        await this.#catalog.compare(member);
      return report;
    } catch (error) {
      if (error instanceof RingletError) return undefined;
      throw error;
    }
  }

  #isResponsive(member: Member): boolean {
    const { ring, runtime, settings } = this.#parts;
    if (!ring.isUp(member)) return false;
    const probe = this.#probes.get(member.index);
    return probe === undefined
      ? !ring.isDoubted(member)
      : runtime.monotonic() - probe.sentAt < waitMs(settings);
  }

  /** A slow member is not awaited if there is a quorum without it, but counts as reached. */
  #isLagging(member: Member): boolean {
    const { ring } = this.#parts;
    return ring.slowMembers?.isLagging(member) === true && !ring.isDoubted(member);
  }

  #ownReport(isReached: (member: Member) => boolean): MemberReport {
    const { ring, store } = this.#parts;
    // Each earlier write is then either on its link before the report, or listed as owed.
    ring.flushLinks();
    const others = this.#others();
    return {
      canSearch: store.search !== undefined && !ring.isFenced,
      isFenced: ring.isFenced,
      isCatchingUp: ring.missedWrites.hurry(),
      isIndexing: (store.search?.counters().buildingIndexes ?? 0) > 0,
      catalogDigest: this.#catalog.records.digest,
      owed: others.filter((member) => ring.owesWrites(member)).map(({ index }) => index),
      reached: [ring.topology.self, ...others.filter(isReached)].map(({ index }) => index),
      heardAt: new Map(others.map((member) => [member.index, ring.missedWrites.heardAt(member)])),
    };
  }

  #others(): Member[] {
    const { self, members } = this.#parts.ring.topology;
    return members.filter((member) => member !== self && member.datacenter === self.datacenter);
  }
}

const NOTHING = new Uint8Array(0);
/** How often a survey checks for slow members within the delay of a speculative retry. */
const CHECKS_PER_WAIT = 4;

function encodeReport(report: MemberReport, now: number): Uint8Array {
  const writer = new FieldWriter()
    .u8(Number(report.canSearch))
    .u8(Number(report.isFenced))
    .u8(Number(report.isCatchingUp))
    .u8(Number(report.isIndexing))
    .u64(report.catalogDigest);
  for (const indexes of [report.owed, report.reached]) {
    writer.u16(indexes.length);
    for (const index of indexes) writer.u16(index);
  }
  for (const [index, time] of report.heardAt) writer.u16(index).integer(Math.floor(now - time));
  return writer.done();
}

function decodeReport(body: Uint8Array, now: number): MemberReport {
  const reader = new FieldReader(body);
  const indexes = () => Array.from({ length: reader.u16() }, () => reader.u16());
  const times = () => {
    const byIndex = new Map<number, number>();
    while (!reader.isAtEnd) byIndex.set(reader.u16(), now - reader.integer());
    return byIndex;
  };
  return {
    canSearch: reader.u8() === 1,
    isFenced: reader.u8() === 1,
    isCatchingUp: reader.u8() === 1,
    isIndexing: reader.u8() === 1,
    catalogDigest: reader.u64(),
    owed: indexes(),
    reached: indexes(),
    heardAt: times(),
  };
}
