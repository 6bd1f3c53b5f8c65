// The backup of a running node: its status, its log messages, and its last upload.
import { messageOf } from "../../../base/errors.ts";
import { Backup, type BackupOptions } from "../../../bucket/backup.ts";
import type { BucketStatus, WriterStatus } from "../../../bucket/status.ts";
import type { TableArchive } from "../../../bucket/table/table-archive.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import { archiveOf } from "../../../server/archived-values.ts";
import type { BucketLink } from "./bucket-link.ts";

export type BackupRules = Omit<BackupOptions, "archive" | "retentionMs" | "writer"> &
  Partial<Pick<BackupOptions, "writer">>;

/** Create it once for a node. It can be started again after stop(). */
export class NodeBackup {
  readonly #link: BucketLink;
  readonly #served: ServedNode;
  #archive: TableArchive | undefined;
  #backup: Backup | undefined;
  /** True once the bucket has had a snapshot since start(). */
  #wasCurrent = false;

  constructor(link: BucketLink, served: ServedNode) {
    this.#link = link;
    this.#served = served;
  }

  get status(): BucketStatus {
    return this.#link.status(this.writerStatus);
  }

  /** True while this node has the right to append to the log. */
  get isWriter(): boolean {
    return this.#backup?.state === "current" || this.#backup?.state === "gap";
  }

  get writerStatus(): WriterStatus {
    const backup = this.#backup;
    if (backup === undefined) return { state: "starting" };
    const { state, statistics, waitingFor, error } = backup;
    const detail = state === "refused" ? messageOf(error) : waitingFor?.writer.description;
    const isFirstGap = state === "gap" && !this.#wasCurrent;
    // After a release, a strict member waits only for the Raft entries that it lacks.
    const isStarting = isFirstGap || waitingFor?.kind === "release";
    return { ...statistics, state: isStarting ? "starting" : state, detail };
  }

  /** See Backup.markRestorePoint(). */
  async markRestorePoint(mayCut: boolean): Promise<number | undefined> {
    return this.#backup?.markRestorePoint(mayCut);
  }

  /** See Backup.check(). */
  readonly check = async (readMs: number): Promise<boolean> => this.#backup?.check(readMs) ?? false;

  /** Starts the backup in the background. It keeps trying, whatever the bucket does. */
  start(rules: BackupRules): void {
    const { bucket, log, writer, retentionMs } = this.#link;
    const archive = () => {
      this.#archive?.restart();
      this.#archive ??= archiveOf(this.#served.dispatcher);
      return this.#archive;
    };
    const backup = new Backup(bucket, { writer, ...rules, archive, retentionMs });
    this.#backup = backup;
    this.#wasCurrent = false;
    backup.onChange(() => {
      const { state, waitingFor } = backup;
      if (state === "current") {
        this.#wasCurrent = true;
        log.info("The backup is up to date.");
      } else if (state === "waiting" && waitingFor!.kind !== "release") {
        log.warn(
          `The backup waits for ${waitingFor!.writer.description}, which has not released the bucket. It continues unless that writer is still running.`,
        );
      }
    });
  }

  /** Stops at once, without a last upload. */
  cancel(): void {
    this.#backup?.close();
  }

  /** Uploads the last changes, and logs a warning if the bucket does not get them. Never rejects. */
  async stop(): Promise<void> {
    const backup = this.#backup;
    if (backup === undefined || backup.state === "stopped") return;
    const { bucket, url, log, stopTimeoutMs } = this.#link;
    const hasTrapped = this.#served.node.traps.failure !== undefined;
    // A bucket that has been unreachable since the start must not delay every restart.
    if (hasTrapped || (backup.state === "starting" && this.status.verdict === "Degraded")) {
      backup.close();
    }
    const timer = bucket.runtime.after(stopTimeoutMs, () => backup.close());
    const isStored = await backup.release();
    timer.cancel();
    if (isStored) return;
    const remedy =
      this.#served.node.ring === undefined
        ? "They are in the data directory"
        : "It gets them when another member continues it";
    log.warn(`The backup in ${url} may lack the last writes. ${remedy}.`);
  }
}
