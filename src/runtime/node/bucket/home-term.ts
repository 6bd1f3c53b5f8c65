/**
 * One term of a process as the writer of a home. It begins when the data has been loaded and the
 * bucket taken over, and has one node, which startNode() builds with these hooks.
 */
import { despiteTrap } from "../../../base/despite-trap.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { Logger } from "../../../base/logger.ts";
import { numberText } from "../../../base/quantity-texts.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import type { ArchivedTable } from "../../../bucket/archived-table.ts";
import type { RecordHeader } from "../../../bucket/format.ts";
import { type Home, type HomeOptions, openHome } from "../../../bucket/home.ts";
import type { Loss } from "../../../bucket/log-guard.ts";
import type { WriterEnd } from "../../../bucket/log-writer.ts";
import type { BucketState, WriterStatus } from "../../../bucket/status.ts";
import {
  archiveOfLoaded,
  type LoadedData,
  TableLoader,
} from "../../../bucket/table/table-loader.ts";
import { HomeStream } from "../../../doors/resp/home-stream.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { NodeParts } from "../../../node-lifecycle/node.ts";
import { archiveOf, restoreValues } from "../../../server/archived-values.ts";
import type { Persistence } from "../../../store/persistence.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { loadTypes } from "../wasm/types-kernel.ts";
import type { BucketHooks } from "./bucket-hooks.ts";
import type { BucketLink } from "./bucket-link.ts";
import { attachBucket } from "./observe.ts";
import { logUndoOfFlushes } from "./undo-flush.ts";

export interface TermOptions
  extends Omit<HomeOptions, "loaded" | "archive" | "isSynchronous" | "retentionMs"> {
  /** The settings and the logger of the node. */
  readonly settings: Settings;
  readonly configuration: Pick<Settings, "configured" | "configuredAt">;
  readonly log: Logger;
}

/** If the bucket has all changes, a release only spares the next process a wait. In ms. */
const BARE_RELEASE_MS = 3000;
const CHECK_MS = 100;
/** The largest share of the time for a stop in which the writer reads its objects. */
const READ_SHARE = 1 / 3;

export class HomeTerm implements BucketHooks {
  readonly #link: BucketLink;
  readonly #loaded: LoadedData;
  readonly #configuration: TermOptions["configuration"];
  /** Passes the table to openHome(), which then resolves. Undefined once it has been called. */
  #archive: ((table: ArchivedTable) => void) | undefined;
  readonly #opened: Promise<Home>;
  #home: Home | undefined;

  /** Resolves when this process is the writer. Rejects like openHome(). */
  static open(
    link: BucketLink,
    { settings, configuration, log, ...options }: TermOptions,
  ): Promise<HomeTerm> {
    const { bucket, isSynchronous, retentionMs, denseBytes } = link;
    const loaded = new TableLoader({
      kernel: loadTypes(),
      runtime: nodeRuntime,
      log,
      settings,
      denseBytes,
    });
    return new Promise((resolve, reject) => {
      const archive = () =>
        new Promise<ArchivedTable>((pass) =>
          resolve(new HomeTerm(link, loaded.finish(), configuration, pass, opened)),
        );
      const opened = openHome(bucket, { ...options, loaded, archive, isSynchronous, retentionMs });
      opened.catch(reject);
    });
  }

  private constructor(
    link: BucketLink,
    loaded: LoadedData,
    configuration: TermOptions["configuration"],
    archive: (table: ArchivedTable) => void,
    opened: Promise<Home>,
  ) {
    this.#link = link;
    this.#loaded = loaded;
    this.#configuration = configuration;
    this.#archive = archive;
    this.#opened = opened;
  }

  nodeParts(): Partial<NodeParts> {
    return { kernel: this.#loaded.kernel, loaded: this.#loaded, groups: undefined };
  }

  restore({ dispatcher }: ServedNode): Promise<Persistence> {
    Object.assign(dispatcher.settings, this.#configuration);
    return restoreValues(dispatcher, this.#loaded.values);
  }

  async begin(served: ServedNode): Promise<void> {
    const link = this.#link;
    const { dispatcher } = served;
    const home = await this.#write(() => archiveOf(dispatcher, this.#loaded.values));
    const disk = {
      get isSaved() {
        return home.state === "serving" && home.statistics.pendingBytes === 0 && !home.loss;
      },
      sync: () => home.whenStored(),
    };
    const status = () => ({ ...link.status(this.status), isSynchronous: home.isSynchronous });
    attachBucket(served, status, (readMs) => home.check(readMs), {
      output: home,
      disk,
      hold: (stream) => new HomeStream(stream, home),
    });
    logUndoOfFlushes(link, dispatcher, (mayCut) => home.markRestorePoint(mayCut));
    this.#follow(home, served);
    const keys = served.node.store.databases.reduce((sum, { size }) => sum + size, 0);
    link.log.info(
      home.head.term === 1
        ? `Created a new home in ${link.url}, which was empty. If you expected data, check the URL.`
        : `Loaded ${numberText(keys)} ${keys === 1 ? "key" : "keys"} from the home in ${link.url}.`,
    );
  }

  /** False once the node's output is dropped for good. */
  get isServing(): boolean {
    const { state } = this;
    return state !== "starting" && state !== "stopped";
  }

  get state(): BucketState {
    const home = this.#home;
    switch (home?.state) {
      case undefined:
        return "starting";
      case "serving":
        return home.refusesWrites ? "refusing-writes" : "current";
      case "no lease":
        return "no-lease";
      case "closing a gap":
        return "gap";
      default:
        return "stopped";
    }
  }

  get status(): WriterStatus {
    const isReadable = this.#loaded.traps.failure === undefined;
    return { ...(isReadable && this.#home?.statistics), state: this.state };
  }

  /** The last record of this term, once its node has begun. */
  get head(): RecordHeader | undefined {
    return this.#home?.head;
  }

  get isSynchronous(): boolean {
    return (this.#home ?? this.#link).isSynchronous;
  }

  /** See Home.makeSynchronous(). The node must have begun. */
  makeSynchronous(): void {
    this.#home!.makeSynchronous();
  }

  get loss(): Loss | undefined {
    return this.#home?.loss;
  }

  /** Resolves when any missing objects have been replaced. The node must have begun. */
  repair(): Promise<boolean> {
    return this.#home!.check(0);
  }

  get ended(): Promise<WriterEnd> {
    return this.#opened.then((home) => home.ended);
  }

  /**
   * Uploads the last changes and ends the term, also if no node has started. Resolves to true if the
   * bucket has all changes that clients may have seen.
   */
  async release(timeoutMs: number, hasSuccessor: boolean): Promise<boolean> {
    const home = await this.#write(() => archiveOfLoaded(this.#loaded, nodeRuntime));
    const giveUp = () => home.close();
    const timers = [nodeRuntime.after(timeoutMs, giveUp)];
    const giveUpUnlessRepairing = () => {
      const isReachable = this.#link.bucket.counters.failuresInARow === 0 && home.hasLease;
      const isBusy = home.loss === "damaged" || (home.isChecking && isReachable);
      if (isBusy) idleSince = nodeRuntime.monotonic();
      else if (nodeRuntime.monotonic() - idleSince >= BARE_RELEASE_MS) giveUp();
    };
    let idleSince = 0;
    let isStored = false;
    let hasEnded = false;
    if (this.#loaded.traps.failure !== undefined) giveUp();
    else {
      void home.whenStored().then((is) => {
        if (hasEnded) return;
        isStored = is;
        idleSince = nodeRuntime.monotonic();
        if (is) timers.push(nodeRuntime.every(CHECK_MS, giveUpUnlessRepairing));
      });
    }
    const end = await home.release(hasSuccessor, timeoutMs * READ_SHARE);
    hasEnded = true;
    for (const timer of timers) timer.cancel();
    return !home.loss && (isStored || end === "released" || end === "handed over");
  }

  /** Starts the writer, unless it is running. */
  async #write(table: () => ArchivedTable): Promise<Home> {
    this.#archive?.(table());
    this.#archive = undefined;
    this.#home = await this.#opened;
    return this.#home;
  }

  /** Applies the changes of the writer's state to the node, and logs them. */
  #follow(home: Home, served: ServedNode): void {
    const { url, log } = this.#link;
    const { store } = served.node;
    let before = this.state;
    home.onChange(() => {
      const { state } = this;
      // A successor on this machine may need the ports as soon as it has seen the release.
      if (state === "stopped") return served.stopListening();
      despiteTrap(() => store.refuseWrites(home.refusesWrites ? refusalOf(url) : undefined));
      if (state === before) return;
      before = state;
      if (state === "current")
        log.info("The bucket works again, and the node serves all commands.");
      else if (state !== "gap") log.error(`The node ${this.#link.status(this.status).problem}.`);
    });
  }
}

/** An error reply has one character per byte. */
const refusalOf = (url: string): string =>
  latin1(
    new TextEncoder().encode(
      `MISCONF the bucket ${url} has not yet stored earlier writes; nothing was written. Try again later, or see the log of the node`,
    ),
  );
