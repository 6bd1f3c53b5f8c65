/**
 * Decides whether this member steps aside. It does so if its probes have not completed for a few
 * seconds while a ready member reports that the same probes complete there. The cause is irrelevant.
 *
 * Members cannot all step aside. A report counts only if its probes began after this member's
 * failures began, and only if its sender fails on no other path. The member whose failures began
 * last therefore gets no such report.
 */
import { type CommandPath, type Moment, PathProbes } from "./probes.ts";

/** The probe results that a member sends to others. An unready member lists no served path. */
export interface Report {
  /** The names of the paths whose probes complete promptly, and of all other paths. */
  readonly served: readonly string[];
  readonly unserved: readonly string[];
  /** Each served path has completed a probe that began at this time or later, in ms of `real`. */
  readonly at: number;
}

export interface VerdictParts {
  now(): Moment;
  /** Returns true while data arrives from a member, so that a newer report may be on its way. */
  isAlive(member: string): boolean;
}

/** A member is in doubt once its probes have been stalled for this many ms. */
const DOUBT_MS = 400;
/** It steps aside after this many ms. The probes begin about 300 ms after its commands stall. */
const STALLED_MS = 2750;
/** Another member must have served for this many ms, so that this one can recover from a common fault. */
const SERVED_ELSEWHERE_MS = 1500;
/** A report may have waited in a link that has just recovered, so it counts only after this many ms. */
const REPORT_DELAY_MS = 750;
/** The last report of a member whose link has closed or is silent counts for this many ms. */
const LAST_REPORT_MS = 2500;
/** A member returns after this many ms of prompt probes. The period doubles with each relapse. */
const STABLE_MS = 2000;
const MAX_STABLE_MS = 32_000;
/** Stepping aside within this many ms after a return is a relapse. */
const RELAPSE_MS = 30_000;

interface Witness {
  readonly report: Report;
  readonly heardAt: number;
  /** For each served path: the first `at` in the current series of reports, and its arrival. */
  readonly since: ReadonlyMap<string, { readonly at: number; readonly arrival: Moment }>;
}

/** Why a member has stepped aside. */
export interface Aside {
  /** The paths that have failed here. */
  readonly paths: readonly CommandPath[];
  /** A member that has served them. */
  readonly witness: string;
}

export class Verdict {
  /** Undefined while this member serves. */
  aside: Aside | undefined;
  /** How often this member has stepped aside. */
  count = 0;
  readonly #parts: VerdictParts;
  #probes: readonly PathProbes[] = [];
  readonly #witnesses = new Map<string, Witness>();
  #stableMs = STABLE_MS;
  #returnedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: VerdictParts) {
    this.#parts = parts;
  }

  /** True if this member has stepped aside, or may be about to. */
  get isInDoubt(): boolean {
    return this.aside !== undefined || this.#probes.some(({ stalledMs }) => stalledMs >= DOUBT_MS);
  }

  /** Returns the paths on which no probe has been answered in time for `ms`. */
  stalledFor(ms: number): CommandPath[] {
    return this.#probes.filter(({ stalledMs }) => stalledMs >= ms).map(({ path }) => path);
  }

  /**
   * Returns true if no report serves a stalled path, and one was made during the stall. A saturated
   * link can still be delivering the reports about an earlier fault.
   */
  failsEverywhere({ name }: CommandPath): boolean {
    const reports = [...this.#witnesses.values()].map(({ report }) => report);
    const stalledMs = this.#probes.find(({ path }) => path.name === name)?.stalledMs ?? 0;
    const stalledAt = this.#parts.now().real - stalledMs;
    return (
      reports.some(({ at }) => at >= stalledAt) &&
      reports.every(({ unserved }) => unserved.includes(name))
    );
  }

  /** Probes the paths, and updates the verdict. Call it several times a second, or call rest(). */
  tick(paths: readonly CommandPath[]): void {
    this.#probes = paths.map(
      (path) =>
        this.#probes.find((probes) => probes.path.name === path.name) ??
        new PathProbes(path, this.#parts.now, () => this.#isServedElsewhere(path)),
    );
    for (const probes of this.#probes) probes.tick();
    for (const [member, { heardAt }] of this.#witnesses) {
      const isOld = this.#parts.now().real - heardAt > LAST_REPORT_MS;
      if (isOld && !this.#parts.isAlive(member)) this.#witnesses.delete(member);
    }
    if (this.aside === undefined) this.#stepAsideIfOutdone();
    else this.#returnIfStable(this.aside);
  }

  /** Forgets all measurements. It must not be called while this member has stepped aside. */
  rest(): void {
    this.#probes = [];
    this.#witnesses.clear();
  }

  /** Returns the report for other members, or undefined until the first probes have a result. */
  report(isReady: boolean): Report | undefined {
    const probes = this.#probes;
    if (probes.some(({ isUndecided }) => isUndecided)) return undefined;
    const served = probes.filter(({ isServed }) => isReady && !this.aside && isServed);
    return {
      served: served.map(nameOf),
      unserved: probes.filter((one) => !served.includes(one)).map(nameOf),
      at: Math.min(this.#parts.now().real, ...served.map(({ prompt }) => prompt!.last)),
    };
  }

  heard(member: string, report: Report): void {
    const before = this.#witnesses.get(member)?.since;
    const first = { at: report.at, arrival: this.#parts.now() };
    const since = new Map(report.served.map((name) => [name, before?.get(name) ?? first]));
    this.#witnesses.set(member, { report, since, heardAt: first.arrival.real });
  }

  #isServedElsewhere({ name }: CommandPath): boolean {
    return [...this.#witnesses.values()].some(({ report }) => report.served.includes(name));
  }

  #stepAsideIfOutdone(): void {
    const stalled = this.#probes.filter(({ stalledMs }) => stalledMs >= STALLED_MS);
    if (stalled.length === 0) return;
    const failing = this.#probes.filter(({ isServed }) => !isServed).map(nameOf);
    for (const [member, witness] of this.#witnesses) {
      // Two members that each fail where the other one serves must not both step aside.
      if (!witness.report.unserved.every((name) => failing.includes(name))) continue;
      const paths = stalled.filter((one) => this.#isServedBy(witness, one)).map(({ path }) => path);
      if (paths.length === 0) continue;
      const isRelapse = this.#parts.now().real - this.#returnedAt < RELAPSE_MS;
      this.#stableMs = isRelapse ? Math.min(2 * this.#stableMs, MAX_STABLE_MS) : STABLE_MS;
      this.aside = { paths, witness: member };
      this.count++;
      return;
    }
  }

  /** Returns true if another member has served a path for a while since the path stalled here. */
  #isServedBy({ report, since }: Witness, { path, unansweredSince }: PathProbes): boolean {
    const first = since.get(path.name);
    if (first === undefined || report.at < unansweredSince!.real) return false;
    const { real, running } = this.#parts.now();
    return (
      real - first.at >= SERVED_ELSEWHERE_MS && running - first.arrival.running >= REPORT_DELAY_MS
    );
  }

  #returnIfStable({ paths }: Aside): void {
    const isStable = ({ prompt }: PathProbes) =>
      prompt !== undefined && prompt.last - prompt.first >= this.#stableMs;
    const hasFailed = ({ path }: PathProbes) => paths.some(({ name }) => name === path.name);
    // A range that has since failed at the ready members too must not keep this member away.
    const failsElsewhere = ({ path }: PathProbes) =>
      [...this.#witnesses.values()].some(
        ({ report }) => report.served.length !== 0 && report.unserved.includes(path.name),
      );
    const probes = this.#probes;
    if (probes.length !== 0 && !probes.some(isStable)) return;
    if (!probes.filter(hasFailed).every((one) => isStable(one) || failsElsewhere(one))) return;
    this.aside = undefined;
    this.#returnedAt = this.#parts.now().real;
  }
}

const nameOf = ({ path }: PathProbes): string => path.name;
