/**
 * Keeps a new strict cluster from starting empty beside its backup. A member serves clients as soon
 * as its table has had a write, so a cluster with intact disks never asks the bucket. For a new
 * cluster, the last record of the bucket decides:
 *
 *   none        a member marks the cluster as used
 *   a restore   the leader imports the data
 *   any other   the cluster waits, and names the command that restores the data
 */

import type { ImportCache } from "../../../backup/import-restored.ts";
import { messageOf, RingletError } from "../../../base/errors.ts";
import { notABackup, timeText, unfinishedRestore } from "../../../bucket/errors.ts";
import type { RecordHeader } from "../../../bucket/format.ts";
import { readHead } from "../../../bucket/head.ts";
import { isUnfinishedRestore } from "../../../bucket/restore.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { StrictKeyspace } from "../../../strict/keyspace.ts";
import { datasetIdOf } from "../../../strict/machine/archive-source.ts";
import { beginningOf, currentBeginning, markUsed } from "../../../strict/machine/import-marker.ts";
import type { BucketLink } from "./bucket-link.ts";
import { ClientGate } from "./client-gate.ts";
import { restoreCommand } from "./restore-command.ts";

/** The pause after a failure, in ms. After a failed import it doubles, up to the maximum. */
export const RETRY_MS = 5000;
const MAX_RETRY_MS = 60_000;
/** The pause after the strict databases were unavailable, and between requests for leadership. */
const PAUSE_MS = 500;

/** Returns the reason why no cluster may start without data beside `head`, if there is one. */
export function refusalOf(url: string, head: RecordHeader | undefined): RingletError | undefined {
  if (head === undefined) return undefined;
  if (head.role === "home") return notABackup(url, head);
  if (isUnfinishedRestore(head)) return unfinishedRestore(url, head);
  if (head.role === "restore") return undefined;
  return new RingletError(
    "BUCKET_DATASET",
    `No data was found, but ${url} holds a backup that ${head.writer.description} last wrote at ${timeText(head.time)}. The backup is unchanged. If a volume is not mounted, or running instances were not discovered, correct that. If the data is lost, run ${restoreCommand(url, head.time)}, and start all members with that new bucket. To start empty instead, use a new prefix.`,
  );
}

/** Returns a clause that continues "The cluster …", while the bucket has not answered. */
export function checkingProblem(link: BucketLink): string {
  const { verdict, problem } = link.status({ state: "starting" });
  return verdict === "Degraded"
    ? `has no data, and does not start empty while it ${problem}`
    : "has no data yet, and is checking its bucket";
}

export class StartGate extends ClientGate {
  readonly #link: BucketLink;
  readonly #strict: StrictKeyspace;
  readonly #stop = new AbortController();
  readonly #cache: ImportCache = new Map();
  #secret: Uint8Array | undefined;
  #dataset: string | undefined;
  /** The dataset whose clients are admitted. */
  #admitted: string | undefined;
  /** The dataset of the restore that this member has found in its bucket. */
  #source: string | undefined;
  #hasMarker = false;
  /** Why the last attempt has failed, on one line. */
  #failure: string | undefined;
  #failedImports = 0;
  #isBusy = false;
  #retryAt = 0;
  #waitUntil = 0;
  #endWait = (): void => {};

  constructor(link: BucketLink, served: ServedNode) {
    super(served);
    this.#link = link;
    this.#strict = served.dispatcher.strict!;
    // A replaced table has the same dataset, unless all members have lost the Raft log.
    this.#strict.machine.onStore(() => this.#check());
    served.node.onTick(() => this.#tick());
    this.#check();
  }

  /** The id of the cluster's data, once this member serves clients. */
  get dataset(): string | undefined {
    return this.#admitted === this.#currentDataset ? this.#admitted : undefined;
  }

  /** True if the last attempt to check the bucket or to import it has failed. */
  get isRefused(): boolean {
    return this.#failure !== undefined;
  }

  get isChecking(): boolean {
    return !this.#hasMarker && !this.isRefused;
  }

  get problem(): string {
    const { group } = this.#strict;
    if (this.#failure !== undefined) return `serves no clients (${this.#failure})`;
    if (!group.isReady) return `is starting (${group.unavailableReason ?? "it is copying data"})`;
    if (this.#hasMarker) return "is importing restored data";
    if (this.#source === undefined) return checkingProblem(this.#link);
    return `waits for its leader to import the restored data in ${this.#link.url}`;
  }

  close(): void {
    this.#stop.abort();
    this.#endWait();
  }

  get #currentDataset(): string | undefined {
    const { machine } = this.#strict;
    if (machine.secret !== this.#secret) this.#dataset = datasetIdOf(machine);
    this.#secret = machine.secret;
    return this.#dataset;
  }

  get #now(): number {
    return this.served.node.runtime.monotonic();
  }

  #tick(): void {
    if (this.#stop.signal.aborted || this.#check()) return;
    if (this.#now >= this.#waitUntil || !this.isChecking) this.#endWait();
    const dataset = this.#currentDataset;
    if (this.#isBusy || this.#now < this.#retryAt) return;
    if (dataset === undefined || !this.#strict.group.isReady) return;
    this.#isBusy = true;
    void this.#advance(dataset)
      // Only the strict databases reject here, and they log their outages themselves.
      .catch(() => {})
      .then(() => {
        this.#isBusy = false;
        this.#retryAt = Math.max(this.#retryAt, this.#now + PAUSE_MS);
        // A conversion can outlast the import, if another member has taken it over.
        if (this.#stop.signal.aborted || this.#check()) this.#cache.clear();
      });
  }

  /** Admits or refuses clients according to this member's table. Returns true if it admits them. */
  #check(): boolean {
    if (this.dataset !== undefined) return true;
    const { machine } = this.#strict;
    const dataset = this.#currentDataset;
    const { state, access } = this.served.dispatcher;
    if (dataset !== undefined && machine.isSettled) {
      const found = beginningOf(machine.store!, dataset);
      if (found === "used") {
        this.#open(dataset);
        return true;
      }
      this.#hasMarker = found !== "new";
      this.wasOpenAccess ||= access.isOpen;
    }
    if (state.loading === undefined) this.#shut();
    return false;
  }

  #shut(): void {
    const { settings } = this.served.dispatcher;
    this.#admitted = this.#source = undefined;
    this.#waitUntil = this.#now + settings.get("requestTimeoutMs");
    this.wait = new Promise((resolve) => {
      this.#endWait = () => {
        this.wait = undefined;
        resolve();
      };
    });
    this.refuseClients();
  }

  #open(dataset: string): void {
    this.#admitted = dataset;
    this.#cache.clear();
    this.error = this.#failure = undefined;
    this.admitClients(this.#hasMarker);
    this.#hasMarker = false;
    this.#endWait();
  }

  async #advance(dataset: string): Promise<void> {
    const strict = this.#strict;
    const { bucket, url } = this.#link;
    const { signal } = this.#stop;
    const before = await currentBeginning(strict, dataset);
    if (before === "used") return;
    const hasSource =
      before === "new" ? this.#source !== undefined : this.#source === before.source;
    if (hasSource && !strict.group.leads) return this.#leadIfNeeded();
    let head: RecordHeader | undefined;
    try {
      head = await readHead(bucket, signal);
    } catch (error) {
      return this.#fail(error);
    }
    // The record may be the work of this cluster, if another member has been faster.
    const found = await currentBeginning(strict, dataset);
    if (found === "used") return;
    const refusal =
      found === "new" ? refusalOf(url, head) : mismatchOf(url, head, found.source, dataset);
    if (refusal !== undefined) return this.#fail(refusal);
    if (head === undefined) return markUsed(strict, dataset);
    this.#source = found === "new" ? head.dataset : found.source;
    this.error = this.#failure = undefined;
    if (strict.group.leads) await this.#import(dataset, head);
  }

  /** Requests the leadership if the leader has another bucket or none, and so cannot import. */
  async #leadIfNeeded(): Promise<void> {
    const { group, backups } = this.#strict;
    const ofLeader = backups!.recent.find(([member]) => member === group.leader)?.[1];
    if (ofLeader?.own.url === this.#link.url || group.leader === undefined) return;
    const reason = "the previous leader does not have the bucket from which to restore";
    await group.manage("lead", this.served.node.agreeing.links.self, reason);
  }

  async #import(dataset: string, head: RecordHeader): Promise<void> {
    const { served } = this;
    const { state } = served.dispatcher;
    const admit = (clientId: number | undefined) => {
      this.clientId = clientId;
      this.#endWait();
      state.setLoading(state.loading);
    };
    try {
      const { importRestored } = await import("../../../backup/import-restored.ts");
      const [{ signal }, cache] = [this.#stop, this.#cache];
      await importRestored({ link: this.#link, served, dataset, head, signal, cache, admit });
    } catch (cause) {
      const error = new RingletError(
        "BUCKET_IMPORT",
        `The restored data could not be imported: ${messageOf(cause).replace(/\.$/, "")}. The bucket is unchanged, and the import is repeated until it succeeds.`,
      );
      this.#fail(error, Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** this.#failedImports++));
      // The first failure may be due to a member that is still starting.
      if (this.#failedImports === 1) this.error = undefined;
    }
  }

  #fail(error: unknown, pauseMs = RETRY_MS): void {
    if (this.#stop.signal.aborted || this.dataset !== undefined) return;
    const failure = messageOf(error).replace(/\p{Cc}+/gu, " ");
    if (failure !== this.#failure) this.#link.log.error(`No clients are served. ${failure}`);
    this.#failure = failure;
    this.#source = undefined;
    this.error = error instanceof RingletError ? error : undefined;
    this.#retryAt = this.#now + pauseMs;
  }
}

/** Returns the reason why the import of the restore `source` cannot continue with `head`, if any. */
function mismatchOf(url: string, head: RecordHeader | undefined, source: string, dataset: string) {
  const isSource = head?.role === "restore" && head.dataset === source;
  if (isSource || head?.dataset === dataset) return undefined;
  return new RingletError(
    "BUCKET_ROLE",
    `The cluster is importing restored data, but ${url} is another prefix, or another cluster has used it first. Nothing was written. Start all members with the prefix that they were importing, or with empty data directories and a newly restored prefix.`,
  );
}
