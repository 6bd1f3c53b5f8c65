// The bucket of an instance under `discover`. It outlives the instance's nodes, keeps instances that
// have lost their cluster from creating an empty one, and shows the backup on a standby.
import type { Autopilot } from "../../../autopilot/autopilot.ts";
import {
  healthOrReason,
  type InstanceHealth,
  readHealth,
  unknownHealth,
} from "../../../autopilot/health.ts";
import type { Wait } from "../../../autopilot/parts.ts";
import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Timer } from "../../../base/runtime.ts";
import type { SettingValues } from "../../../base/settings/setting-table.ts";
import { readHead } from "../../../bucket/head.ts";
import type { BucketStatus } from "../../../bucket/status.ts";
import type { DescribedBackup } from "../../../group/status/described-group.ts";
import { withFinding } from "../../../health/status.ts";
import { withoutWriter } from "../../../strict/backup-reports.ts";
import type { NodeOptions } from "../node-options.ts";
import type { BucketHooks } from "./bucket-hooks.ts";
import { type BucketLink, linkBucket } from "./bucket-link.ts";
import { readBucketSettings } from "./bucket-settings.ts";
import { statusOf } from "./cluster-backup.ts";
import { checkingProblem, RETRY_MS, refusalOf } from "./start-gate.ts";
import { StrictHooks } from "./strict-node.ts";

type Pilot = Pick<Autopilot, "links" | "state" | "owner" | "owners">;

/** The interval at which a standby with metrics asks the owners about the backup, in ms. */
const WATCH_MS = 2000;

export class InstanceBackup {
  /** The settings for the nodes. They lack the key. */
  readonly settings: Partial<SettingValues>;
  readonly #link: BucketLink;
  readonly #stop = new AbortController();
  /** The result of the last check of the bucket. Undefined before the first answer. */
  #checked: { readonly veto: Wait | undefined } | undefined;
  #checkAt = 0;
  #watching: Timer | undefined;
  #known: DescribedBackup | undefined;
  /** The last time at which an owner has described this instance's bucket. */
  #knownAt: number;

  /** Sends no request. Rejects with RingletError BAD_SETTING or BUCKET_CREDENTIALS. */
  static async open(given: NodeOptions): Promise<InstanceBackup> {
    const mode = { isMember: true, hasBackend: false };
    const { bucket, settings } = readBucketSettings(given.settings, mode);
    return new InstanceBackup(await linkBucket(bucket, given), settings);
  }

  constructor(link: BucketLink, settings: Partial<SettingValues>) {
    this.#link = link;
    this.settings = settings;
    this.#knownAt = this.#now;
  }

  /** Returns the hooks for the next node of this instance. */
  newHooks(): BucketHooks {
    return new StrictHooks(this.#link);
  }

  /** See AutopilotParts.veto. */
  readonly veto = (): Wait | undefined => {
    if (this.#now >= this.#checkAt) void this.#check();
    if (this.#checked !== undefined) return this.#checked.veto;
    return { code: "BUCKET_UNCHECKED", reason: `the instance ${checkingProblem(this.#link)}` };
  };

  /** Like Autopilot.health(), but during a deployment only some owners may know of the bucket. */
  async health(pilot: Pilot): Promise<InstanceHealth> {
    const { links, state, owner, owners } = pilot;
    let health = await healthOrReason(pilot);
    if (typeof health === "string") {
      this.#known = undefined;
      // "Degraded" would claim that clients are served.
      return { ...unknownHealth(health), backup: this.#withoutWriter };
    }
    for (const address of owner === undefined ? owners.slice(1) : []) {
      if (health.backup?.url === this.#link.url) break;
      const other = await readHealth({ links, state, owner, owners: [address] });
      if (other.backup?.url === this.#link.url) health = other;
    }
    const isKnown = health.backup?.url === this.#link.url;
    if (isKnown) this.#knownAt = this.#now;
    this.#known = isKnown ? health.backup : undefined;
    if (isKnown) return health;
    const backup = this.#withoutWriter;
    const worst = withFinding(health, [backup.verdict, `the cluster ${backup.problem}`]);
    return { ...health, ...worst, backup };
  }

  /** Keeps `status` current. */
  watch(pilot: Pilot): void {
    const ask = async () => {
      // A node cannot report its health after a trap.
      await this.health(pilot).catch(() => {});
      if (this.#stop.signal.aborted) return;
      this.#watching = this.#link.bucket.runtime.after(WATCH_MS, ask);
    };
    void ask();
  }

  get status(): BucketStatus {
    return statusOf(this.#link, this.#known ?? this.#withoutWriter);
  }

  close(): void {
    this.#stop.abort();
    this.#watching?.cancel();
    this.#link.close();
  }

  get #now(): number {
    return this.#link.bucket.runtime.monotonic();
  }

  get #withoutWriter(): DescribedBackup {
    const lagMs = Math.round(this.#now - this.#knownAt);
    return withoutWriter({
      url: this.#link.url,
      lagMs,
      pendingBytes: 0,
      gaps: 0,
      snapshotAt: null,
    });
  }

  async #check(): Promise<void> {
    const { bucket, url } = this.#link;
    this.#checkAt = Number.POSITIVE_INFINITY;
    const refusal: unknown = await readHead(bucket, this.#stop.signal).then(
      (head) => refusalOf(url, head),
      (error) => error,
    );
    const code = refusal instanceof RingletError ? refusal.code : "BUCKET_UNCHECKED";
    const reason = `it creates no empty cluster. ${messageOf(refusal).replace(/\.$/, "")}`;
    this.#checked = { veto: refusal === undefined ? undefined : { code, reason } };
    this.#checkAt = this.#now + RETRY_MS;
  }
}
