/**
 * Exchanges the reports of the members that have a bucket. From them, the members choose the one
 * that runs the backup, and every member describes the backup, even if it has no bucket itself.
 *
 * A packet is a BackupReport as JSON. It has its own channel.
 */
import type { Runtime } from "../base/runtime.ts";
import type { GroupLinks } from "../group/links/links.ts";
import type { DescribedBackup } from "../group/status/described-group.ts";
import { parseObject } from "../link/host-frame.ts";
import { FULL_NAME } from "./left-out.ts";

export interface BackupReport {
  /** Identifies the sender's node until it stops. */
  readonly run: string;
  /** A candidate is trying to become the writer of the bucket. */
  readonly role: "none" | "candidate" | "writer";
  /** True if the sender has current data, and is not about to stop. */
  readonly isEligible: boolean;
  /** True if the sender's requests to the bucket have been failing for long. */
  readonly isStuck: boolean;
  /** The sender's own backup, with the gaps that it has recorded in this run. */
  readonly own: DescribedBackup;
  /** The cluster's backup, as the sender sees it. */
  readonly cluster: DescribedBackup;
  /** A warning for the log of each member. It is sent once. */
  readonly warning?: string | undefined;
}

/** `at` is the time of arrival, in ms of Runtime.monotonic(). */
export type Reported = readonly [member: string, report: BackupReport, at: number];

const CHANNEL = `${FULL_NAME}\nbackup`;
/** The interval at which a member repeats its report, in ms. */
export const REPORT_MS = 1000;
/** A member whose report is older counts as gone, even if its link is open. In ms. */
const MAX_AGE_MS = 3 * REPORT_MS;

export class BackupReports {
  /** Describes the backup on a member that has a bucket. */
  describeOwn: (() => DescribedBackup) | undefined;
  onReport: ((report: BackupReport) => void) | undefined;
  readonly #links: GroupLinks;
  readonly #runtime: Pick<Runtime, "monotonic">;
  readonly #received = new Map<string, { readonly report: BackupReport; readonly at: number }>();

  constructor(links: GroupLinks, runtime: Pick<Runtime, "monotonic">) {
    this.#links = links;
    this.#runtime = runtime;
    links.onPacket(CHANNEL, (from, packet) => {
      const report = parseObject(packet) as BackupReport | undefined;
      if (report?.own === undefined || report.cluster === undefined) return;
      this.#received.set(from, { report, at: runtime.monotonic() });
      this.onReport?.(report);
    });
    links.onLink((peer, isUp) => {
      if (!isUp) this.#received.delete(peer);
    });
  }

  /** The recent reports of the other members. */
  get recent(): Reported[] {
    const oldest = this.#runtime.monotonic() - MAX_AGE_MS;
    return [...this.#received].flatMap(([name, { report, at }]): Reported[] =>
      at < oldest ? [] : [[name, report, at]],
    );
  }

  send(report: BackupReport): void {
    const packet = new TextEncoder().encode(JSON.stringify(report));
    for (const peer of this.#links.up) this.#links.send(peer, CHANNEL, packet);
    this.#links.flush();
  }

  /** Returns undefined if neither this member nor any connected one has a bucket. */
  describe(): DescribedBackup | undefined {
    if (this.describeOwn !== undefined) return this.describeOwn();
    // A silent member's last report must not be mistaken for the absence of a bucket.
    const [last] = this.#received.values();
    const views = this.recent.map(([, { cluster }]) => cluster);
    const view = views.find(({ verdict }) => verdict !== "Healthy") ?? views[0];
    return view ?? (last && withoutWriter(last.report.cluster));
  }
}

/** Describes a backup that no member has been running for longer than a planned change takes. */
export const withoutWriter = (
  known: Omit<DescribedBackup, "member" | "state" | "verdict" | "problem">,
): DescribedBackup => ({
  ...known,
  member: null,
  state: "stopped",
  verdict: "Degraded",
  problem: "is not being backed up, because no member that has the bucket is writing to it",
});
