/**
 * Collects from all members what an operator must know before a ring grows: their counts of
 * cross-tag commands and refused scripts, and their memory limits. The request has no body, and the
 * response is a MemberGrowth in JSON.
 */
import { formatHostPort } from "../../base/host-port.ts";
import type { TopologyDocument } from "../../cluster/membership/document.ts";
import type { GrowthForecast } from "../../cluster/membership/member-requests.ts";
import { decodeAnswer, encodeMessage } from "../../cluster/membership/messages.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { dataLimitBytes } from "../../store/capacity.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../../store/strict-setting.ts";
import { capacitiesOf } from "./capacity.ts";
import type { CrossTagCommands, CrossTagParts } from "./cross-tag-commands.ts";
import { type GrowthReport, growthTexts, needsAttention } from "./growth-report.ts";
import { RefusedScripts, type RefusedScriptsParts } from "./refused-scripts.ts";

export interface GrowthSurveyParts extends CrossTagParts, RefusedScriptsParts {
  readonly ring: Pick<RingPort, "topology" | "request" | "onRequest" | "isUp" | "dnode"> & {
    readonly keeper?: { readonly document: TopologyDocument };
  };
}

/**
 * Completes a survey for a topology, whose change may be only planned. `joiningBytes` is the
 * memory limit of the joining member, if it is known.
 */
type Surveyed = (document?: TopologyDocument, joiningBytes?: number) => GrowthReport;

interface MemberGrowth {
  readonly commands: Readonly<Record<string, number>>;
  readonly refusedScripts: Readonly<Record<string, number>>;
  readonly countedMs: number;
  readonly isRefusing: boolean;
  readonly limitBytes: number;
}

/** A member that takes longer to respond is left out. */
const TIMEOUT_MS = 750;
/** The size of a kernel's address space, which limits a member without --maxmemory. */
const MAX_MEMBER_BYTES = 2 ** 32;

const limitWith = (maxMemoryBytes: number): number =>
  Math.min(maxMemoryBytes || MAX_MEMBER_BYTES, MAX_MEMBER_BYTES);

/** Adds up the counts of several members. */
function totalsOf(counts: readonly Readonly<Record<string, number>>[]): Map<string, number> {
  const totals = new Map<string, number>();
  for (const [name, count] of counts.flatMap((ofMember) => Object.entries(ofMember))) {
    totals.set(name, (totals.get(name) ?? 0) + count);
  }
  return totals;
}

export class GrowthSurvey {
  readonly refusedScripts: RefusedScripts;
  readonly #parts: GrowthSurveyParts;
  readonly #crossTag: CrossTagCommands;

  constructor(parts: GrowthSurveyParts, crossTag: CrossTagCommands) {
    this.#parts = parts;
    this.#crossTag = crossTag;
    this.refusedScripts = new RefusedScripts(parts);
    parts.ring.onRequest(REQUEST_KIND.growth, () => encodeMessage(this.#own()));
  }

  /** Resolves to the report for the current topology. Never rejects. */
  async report(): Promise<GrowthReport> {
    return (await this.#ask())();
  }

  /** Asks all members, for a plan or a join. Never rejects. */
  async forecast(): Promise<GrowthForecast> {
    const surveyed = await this.#ask();
    return (document, joiningBytes) => {
      const report = surveyed(document, joiningBytes);
      return { texts: growthTexts(report), isWarning: needsAttention(report) };
    };
  }

  async #ask(): Promise<Surveyed> {
    const { ring, settings } = this.#parts;
    const { members, distribution } = ring.topology;
    const answers = await Promise.all(members.map((member) => this.#askOne(member)));
    const known = answers.filter((answer) => answer !== undefined);
    const totals = totalsOf(known.map(({ commands }) => commands));
    const refused = totalsOf(known.map(({ refusedScripts }) => refusedScripts));
    const limits = new Map(members.map(({ index }, i) => [index, answers[i]?.limitBytes]));
    const lowest = Math.min(...known.map(({ limitBytes }) => limitBytes));
    const strict = strictDatabasesIn(settings.get("strictDatabases")).size;
    return (document = ring.keeper?.document, joiningBytes = undefined) => {
      const limitOf = (index: number): number =>
        joiningBytes !== undefined && document!.change?.comes.includes(index)
          ? limitWith(joiningBytes)
          : (limits.get(index) ?? lowest);
      return {
        commands: Object.fromEntries([...totals].sort(([, one], [, other]) => other - one)),
        ...(refused.size > 0 && { refusedScripts: Object.fromEntries(refused) }),
        countedMs: Math.round(Math.min(...known.map(({ countedMs }) => countedMs))),
        members: known.length,
        refusing: known.filter(({ isRefusing }) => isRefusing).length,
        unanswered: members
          // A member that has not started yet has had no clients.
          .filter(({ index }, i) => !answers[i] && !document?.change?.comes.includes(index))
          .map(({ address }) => formatHostPort(address)),
        hashTag: this.#crossTag.hashTag,
        strict: strict === 0 ? "none" : strict === DATABASES ? "all" : "some",
        ...(settings.get("strictShards") && { hasShards: true }),
        capacity:
          document && distribution === "vnode" ? capacitiesOf(document, limitOf) : undefined,
      };
    };
  }

  /** Resolves to undefined if the member is down or slow. */
  async #askOne(member: Member): Promise<MemberGrowth | undefined> {
    const { ring } = this.#parts;
    if (member === ring.topology.self) return this.#own();
    if (!ring.isUp(member) || ring.dnode(member) !== undefined) return undefined;
    return ring
      .request(member, REQUEST_KIND.growth, new Uint8Array(0), TIMEOUT_MS)
      .then((body) => decodeAnswer<MemberGrowth>(body))
      .catch(() => undefined);
  }

  #own(): MemberGrowth {
    const { counters, countedMs, isRefusing } = this.#crossTag;
    const { settings, store } = this.#parts;
    const counts = [...counters].map(([name, { sinceReset }]) => [name, sinceReset] as const);
    return {
      commands: Object.fromEntries(counts.filter(([, count]) => count > 0)),
      refusedScripts: this.refusedScripts.counts,
      countedMs,
      isRefusing,
      limitBytes: dataLimitBytes(settings, store.sharedLimitBytes),
    };
  }
}
