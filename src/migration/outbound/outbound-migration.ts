// Runs a live migration from a Ringlet source, from the first checks to the cut-over. Ringlet has no
// replication stream, so the migration follows the names of changed keys, and copies their values.
// The target equals a state of the source only at the cut-over.

import { MigrationError, UnsafeCutover } from "../../backup/migration-errors.ts";
import {
  completeMarker,
  MARKER_KEY,
  type Marker,
  markerLost,
  readMarker,
  removeMarker,
  USERS_NOTE,
  writeMarker,
} from "../../backup/migration-marker.ts";
import type { Progress } from "../../backup/progress.ts";
import { countFlags, flagsOfKeys } from "../../backup/rdb/flag-count.ts";
import type { ExportTarget } from "../../backup/rdb/for-server.ts";
import { Outages } from "../../backup/rdb/outage.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { shellWord } from "../../base/shell-word.ts";
import { performance, sleep } from "../../runtime/node/real-time.ts";
import type { Server } from "../compare/server.ts";
import { depthOf, type OpenSides } from "../replication/cutover-check.ts";
import { TargetLease } from "../target-lease.ts";
import { Cutover, describeCopies } from "./cutover.ts";
import { Definitions } from "./definitions.ts";
import { checkSides, requireEmpty } from "./first-checks.ts";
import { Heartbeat } from "./heartbeat.ts";
import { KeyCopier } from "./key-copier.ts";
import { type Endpoint, Redirected, Unavailable } from "./side-connection.ts";
import { RingletSource } from "./source.ts";
import { CopyTarget } from "./target.ts";
import { TargetLimits } from "./target-limits.ts";

export interface OutboundParts {
  readonly source: Endpoint;
  readonly target: Endpoint;
  /** The value of --target. */
  readonly server: ExportTarget | undefined;
  readonly progress: Progress;
  /** Like OpenSides. An address replaces the one that the user has given for its side. */
  openSides(opened: Server[], source?: HostPort, target?: HostPort): ReturnType<OpenSides>;
}

/** The wait between two rounds, in which the changes of a busy key are combined. */
const ROUND_MS = 100;
/** A round scans this many keys, or as many as have changed, so that writes cannot starve it. */
const SCANNED_KEYS = 10_000;
/** The interval for copying the definitions and for checking both sides, including idle connections. */
const UPKEEP_MS = 5000;
const GAP_NOTE_MS = 5000;
const RECONNECT_MS = 250;
/** The wait before the slots of the target are read again. */
const RESHARDING_MS = 1000;
/** A cut-over is refused if the source has been unavailable for longer than an election takes. */
const SOURCE_WAIT_MS = 10_000;
/** The source is paused only for a request that is this recent. */
const RECENT_REQUEST_MS = 1000;
/** The comparison for a cut-over ends if nobody has requested the cut-over for this long. */
const REQUEST_SILENCE_MS = 5000;

export class OutboundMigration {
  readonly #parts: OutboundParts;
  readonly #source: RingletSource;
  readonly #target: CopyTarget;
  readonly #limits: TargetLimits;
  readonly #copier: KeyCopier;
  readonly #definitions: Definitions;
  readonly #heartbeat = new Heartbeat(() => this.#marker());
  readonly #lease: TargetLease;
  readonly #targetOutages: Outages;
  /** The earliest time for the next message about each kind of gap. */
  readonly #gapNotesAt = new Map<string, number>();
  #cutover: Cutover | undefined;
  /** Set while the source is unavailable. */
  #sourceLoss: { readonly at: number; reason: string } | undefined;
  /** The source's node and its number of keys, and the target's evictions, at the last upkeep. */
  #sourceRunId = "";
  #sourceKeys = 0;
  #evictions = 0;
  #upkeepAt = 0;
  #hasWritten = false;
  /** True from a redirection until a round has succeeded. */
  #isResharding = false;
  /** True once every key has been copied at least once. */
  #isCopied = false;
  #isStopped = false;

  constructor(parts: OutboundParts) {
    this.#parts = parts;
    const source = new RingletSource(parts.source, (database, kind) =>
      this.#noteGap(database, kind),
    );
    const target = new CopyTarget(parts.target, parts.server);
    this.#source = source;
    this.#target = target;
    this.#lease = new TargetLease(() => target.route.open());
    this.#limits = new TargetLimits(target);
    this.#definitions = new Definitions(source, target);
    this.#targetOutages = new Outages(parts.progress, "the target");
    this.#copier = new KeyCopier({
      source,
      target,
      limits: this.#limits,
      onCopy: (...copied) => this.#cutover?.noteKey(...copied),
      requireRunning: () => this.#requireRunning(),
    });
  }

  /** Resolves to a summary after the cut-over. Rejects with RingletError. */
  async run(replaces: boolean): Promise<string> {
    try {
      await this.#start(replaces);
      return await this.#complete(await this.#follow());
    } catch (thrown) {
      const error = this.#isStopped ? interrupted() : fatal(thrown);
      const left = await this.#abandon(error);
      if (!(error instanceof RingletError)) throw error;
      const start = this.#hasWritten ? "the migration has stopped: " : "";
      throw new MigrationError(error.code, `${start}${error.message}. ${left}`, { cause: error });
    } finally {
      this.#endCutover();
      this.#source.close();
      this.#target.close();
      await Promise.all([this.#heartbeat.stop(), this.#lease.release()]);
    }
  }

  /** Interrupts the migration. */
  stop(): void {
    this.#isStopped = true;
    this.#cutover?.close();
    // The target may be paused, and would then not answer the first checks.
    if (!this.#hasWritten) this.#target.close();
  }

  #requireRunning(): void {
    if (this.#isStopped) throw interrupted();
  }

  async #start(replaces: boolean): Promise<void> {
    const [source, target] = [this.#source, this.#target];
    await target.connect();
    await source.connect();
    await checkSides(source, target, replaces);
    await source.follow();
    await this.#limits.check(source);
    // The lease follows the checks, so that a wrong address does not stop the writes of a server.
    if (target.server === undefined) await this.#lease.start();
    if (!replaces) await requireEmpty(target);
    const hasData = replaces && (await target.countData()) > 0;
    this.#requireRunning();
    this.#parts.progress.note(USERS_NOTE);
    this.#hasWritten = true;
    if (hasData) await target.clear();
    this.#evictions = await target.countEvictions();
    await this.#heartbeat.start(target.control);
  }

  /** Resolves to the outcome of the cut-over. */
  async #follow(): Promise<string> {
    for (;;) {
      this.#requireRunning();
      try {
        const outcome = await this.#step();
        if (outcome !== undefined) return outcome;
        this.#targetOutages.end();
        this.#isResharding = false;
      } catch (error) {
        this.#requireRunning();
        if (error instanceof UnsafeCutover) this.#refuseCutover(error.message);
        else if (error instanceof Unavailable) await this.#noteOutage(error);
        else throw error;
      }
    }
  }

  async #step(): Promise<string | undefined> {
    const source = this.#source;
    if (!this.#target.isConnected) await this.#reconnectTarget();
    if (this.#heartbeat.failure !== undefined) {
      // The target may have evicted the marker.
      await this.#requireNoEviction();
      throw this.#heartbeat.failure;
    }
    this.#parts.progress.show(() => this.#detail());
    if (this.#sourceLoss !== undefined) {
      this.#targetOutages.end();
      const outcome = this.#serveWithoutSource(this.#sourceLoss);
      if (outcome !== undefined) return outcome;
      await this.#reconnectSource();
    }
    if (!source.isConnected) throw source.node.lost();
    if (performance.now() >= this.#upkeepAt) await this.#upkeep();
    if (!(await this.#round())) {
      // The keys of a long scan would all have to be compared in the pause.
      this.#endCutover();
      return undefined;
    }
    const outcome = await this.#serveRequest();
    if (outcome === undefined) await sleep(ROUND_MS);
    return outcome;
  }

  // ---- Copying ----------------------------------------------------------------------------------

  get #lag(): number {
    return this.#source.changed.reduce((sum, { size }) => sum + size, 0);
  }

  get #isScanning(): boolean {
    return this.#source.changed.some(({ scans }) => scans.length > 0);
  }

  /** Copies the keys that are due. Resolves to false if a scan has not finished. */
  async #round(): Promise<boolean> {
    const isScanned = await this.#copier.scan(Math.max(SCANNED_KEYS, this.#lag));
    for (const keys of this.#source.changed) await this.#copier.copy(keys, false);
    if (isScanned && !this.#isCopied) {
      this.#isCopied = true;
      this.#parts.progress.note(
        `following the source. To switch over, run: ringlet migrate cutover --node ${shellWord(this.#parts.target.at)}`,
      );
    }
    return isScanned;
  }

  /** See CutoverParts. */
  async #copyAll(): Promise<boolean> {
    if (!(await this.#copier.scan(SCANNED_KEYS))) return false;
    for (const keys of this.#source.changed) await this.#copier.copy(keys, true);
    await this.#copyDefinitions();
    return true;
  }

  async #copyDefinitions(): Promise<void> {
    const before = this.#definitions.warning;
    await this.#definitions.copy();
    const { warning } = this.#definitions;
    if (warning !== undefined && warning !== before) this.#parts.progress.note(warning);
  }

  async #upkeep(): Promise<void> {
    const source = this.#source;
    await Promise.all(source.streams.map((stream) => stream.check()));
    await source.refresh();
    this.#sourceKeys = await source.countAll();
    this.#sourceRunId = source.runId;
    await this.#copyDefinitions();
    await this.#requireNoEviction();
    this.#upkeepAt = performance.now() + UPKEEP_MS;
  }

  async #requireNoEviction(): Promise<void> {
    const evictions = await this.#target.countEvictions();
    if (evictions > this.#evictions) {
      throw new MigrationError(
        "MIGRATION_EVICTED",
        "the target has evicted keys, because it has reached its memory limit. Raise its maxmemory",
      );
    }
    this.#evictions = evictions;
  }

  /** A gap in the change log concerns all databases at once, so repetitions are not reported. */
  #noteGap(database: number, kind: string): void {
    const now = performance.now();
    if (now < (this.#gapNotesAt.get(kind) ?? 0)) return;
    this.#gapNotesAt.set(kind, now + GAP_NOTE_MS);
    this.#parts.progress.note(
      kind === "flushed"
        ? `copying the database ${database} again, because it was flushed`
        : "copying all keys again, because the change stream has a gap. If that happens often, and not because of SWAPDB, raise --changes-buffer on the source",
    );
  }

  // ---- Outages ----------------------------------------------------------------------------------

  async #noteOutage(outage: Unavailable): Promise<void> {
    const { side, message } = outage;
    if (this.#cutover?.isPaused) this.#refuseCutover(`${message}. Cut over again`);
    this.#endCutover();
    if (side === "target") {
      if (outage instanceof Redirected) return this.#awaitResharding(message);
      // The first attempt is made at the same node.
      if (this.#target.isClosed) this.#target.route.advance();
      this.#target.close();
      await this.#heartbeat.stop();
      if (await this.#targetOutages.pause(message)) return;
      throw new MigrationError("MIGRATION_TARGET_LOST", message);
    }
    this.#source.close();
    if (this.#sourceLoss === undefined) {
      this.#sourceLoss = { at: performance.now(), reason: message };
      this.#parts.progress.note(`${message}; reconnecting`);
    } else {
      this.#sourceLoss.reason = message;
      this.#source.route.advance();
    }
    await sleep(RECONNECT_MS);
  }

  /** Waits for as long as a resharding takes, because the target is not lost. */
  async #awaitResharding(reason: string): Promise<void> {
    if (!this.#isResharding) {
      this.#parts.progress.note(`waiting for the end of a resharding, because ${reason}`);
    }
    this.#isResharding = true;
    this.#targetOutages.end();
    await sleep(RESHARDING_MS);
    this.#target.close();
    await this.#heartbeat.stop();
  }

  async #reconnectSource(): Promise<void> {
    const source = this.#source;
    await source.connect();
    if (
      source.runId !== this.#sourceRunId &&
      this.#sourceKeys > 0 &&
      (await source.countAll()) === 0
    ) {
      throw new MigrationError(
        "MIGRATION_SOURCE_LOST",
        `the source at ${source.node.at} has restarted without its keys`,
      );
    }
    await source.follow();
    this.#sourceLoss = undefined;
    this.#parts.progress.note(`reconnected to the source at ${source.node.at}`);
  }

  async #reconnectTarget(): Promise<void> {
    const target = this.#target;
    if (!target.isClosed) throw target.control.lost();
    const { identity } = target;
    try {
      await target.connect();
      const isOwn = (await readMarker(target.control)).id === this.#heartbeat.id;
      // The address may now lead to another server, whose keys must not be replaced.
      if (!isOwn && (await target.countData()) > 0) throw markerLost();
      if (!isOwn || target.identity !== identity) this.#copyAgain();
      this.#evictions = await target.countEvictions();
      await this.#heartbeat.start(target.control);
    } catch (error) {
      target.close();
      // The next attempt must still notice a restart.
      target.identity = identity;
      throw error;
    }
  }

  #copyAgain(): void {
    this.#parts.progress.note("copying all keys again, because the target may have lost writes");
    for (const keys of this.#source.changed) keys.noteGap();
    this.#definitions.forget();
    this.#upkeepAt = 0;
    this.#isCopied = false;
  }

  // ---- Cut-over ---------------------------------------------------------------------------------

  async #serveRequest(): Promise<string | undefined> {
    const heartbeat = this.#heartbeat;
    if (!heartbeat.requestWithin(REQUEST_SILENCE_MS)) this.#endCutover();
    const request = heartbeat.requestWithin(RECENT_REQUEST_MS);
    if (!request) return undefined;
    if (request === "force") {
      await this.#source.catchUp();
      if (!(await this.#copyAll())) return undefined;
      await this.#requireNoEviction();
      return this.#forcedOutcome("The source was not paused, so any later write is missing");
    }
    if (this.#cutover !== undefined) return this.#cutover.advance(depthOf(request));
    const { progress, openSides } = this.#parts;
    const [source, target] = [this.#source, this.#target];
    this.#cutover = await Cutover.prepare({
      source,
      progress,
      depth: depthOf(request),
      lease: this.#lease,
      openSides: async (opened) => {
        const sides = await openSides(opened, source.route.address, target.route.address);
        sides[1].databases = target.databases;
        return sides;
      },
      copyAll: () => this.#copyAll(),
      checkTarget: async () => {
        await this.#requireNoEviction();
        if ((await readMarker(target.control)).id !== heartbeat.id) throw markerLost();
        this.#requireRunning();
      },
    });
    return undefined;
  }

  #serveWithoutSource(loss: { readonly at: number; readonly reason: string }): string | undefined {
    const request = this.#heartbeat.requestWithin(RECENT_REQUEST_MS);
    if (request === "force" && this.#isCopied) {
      const known = this.#isScanning ? "an unknown number of" : `at least ${this.#lag}`;
      return this.#forcedOutcome(
        `The source cannot be reached, so ${known} changed keys are out of date, and a transaction may have been copied in part`,
      );
    }
    if (request && performance.now() - loss.at > SOURCE_WAIT_MS) {
      throw new UnsafeCutover(`${loss.reason}. If the source is gone, add --force`);
    }
    return undefined;
  }

  #forcedOutcome(caveat: string): string {
    return `the cut-over is complete: the target has the keys of ${this.#parts.source.at} as they were last read. ${caveat}. The keys were not verified. Point your clients at the target`;
  }

  #refuseCutover(reason: string): void {
    // A patch would neither correct a key that differs, nor fit a key that the check has repaired.
    if (this.#cutover?.isPaused) for (const keys of this.#source.changed) keys.distrustPatches();
    this.#endCutover();
    this.#heartbeat.refuse(reason);
    this.#parts.progress.note(`the cut-over was cancelled: ${reason}`);
  }

  #endCutover(): void {
    this.#cutover?.close();
    this.#cutover = undefined;
  }

  /** The target has all data now, whatever happens to the marker. */
  async #complete(outcome: string): Promise<string> {
    const flags = this.#limits.movesFlags ? 0 : await countFlags(this.#source.node).catch(() => 0);
    const lost = flags > 0 && `The target cannot store ${flagsOfKeys(flags)}`;
    const notes = [outcome, this.#definitions.warning, lost, USERS_NOTE];
    const summary = notes.filter(Boolean).join(". ");
    await Promise.all([this.#heartbeat.stop(), this.#lease.release()]);
    return completeMarker(this.#target.control, summary);
  }

  /** Leaves the target so that nobody takes it for complete. Resolves to what was done. */
  async #abandon(error: unknown): Promise<string> {
    if (!this.#hasWritten) return "Nothing was changed";
    const target = this.#target;
    const again = "To start again, add --replace";
    await this.#heartbeat.stop();
    try {
      target.close();
      await target.connect();
      const { control } = target;
      if ((await readMarker(control)).id !== this.#heartbeat.id) return "The target is incomplete";
      const mayBeOnlyCopy = this.#isCopied && this.#sourceLoss !== undefined;
      await (mayBeOnlyCopy ? removeMarker(control) : target.clear());
      const detail = error instanceof Error ? error.message : String(error);
      await writeMarker(control, { source: this.#parts.source.at, state: "failed", detail });
      return mayBeOnlyCopy
        ? `The target keeps its last copy, which may miss writes. To use it, delete the key ${MARKER_KEY}. ${again}`
        : `The incomplete copy was deleted, and the key ${MARKER_KEY} on the target records the failure. The source is unchanged. ${again}`;
    } catch {
      return `The target is incomplete, and could not be emptied: do not use it. The source is unchanged. ${again}`;
    }
  }

  // ---- Progress ---------------------------------------------------------------------------------

  #marker(): Pick<Marker, "source" | "state" | "detail"> {
    const following = this.#cutover?.isPaused ? "cutting over" : "following";
    const state = this.#isCopied ? following : "copying";
    return { source: this.#parts.source.at, state, detail: this.#detail() };
  }

  #detail(): string {
    const { at } = this.#parts.source;
    const { copies } = this.#copier;
    if (this.#cutover?.isPaused) return "copying and comparing the keys that were written last";
    if (this.#sourceLoss !== undefined) {
      const seconds = Math.round((performance.now() - this.#sourceLoss.at) / 1000);
      return `following ${at}: disconnected for ${seconds} s (${this.#sourceLoss.reason})`;
    }
    if (this.#isResharding)
      return `following ${at}: waiting for the end of the target's resharding`;
    if (!this.#isCopied || this.#isScanning) {
      return `copying the data of ${at}: ${this.#sourceKeys} keys, ${copies} copies made`;
    }
    const whole = this.#source.changed.flatMap(({ largeCopies }) => largeCopies);
    const large = whole.length === 0 ? "" : `; ${describeCopies(whole)}`;
    const comparing = this.#cutover?.isComparing ? "comparing the keys, and " : "";
    return `${comparing}following ${at}: lag ${this.#lag} keys, ${copies} copies made${large}`;
  }
}

const interrupted = () =>
  new MigrationError("MIGRATION_INTERRUPTED", "it was interrupted before the cut-over");

/** An outage is fatal only before the migration has started. */
function fatal(error: unknown): unknown {
  if (!(error instanceof Unavailable)) return error;
  const code = error.side === "source" ? "MIGRATION_SOURCE_LOST" : "MIGRATION_TARGET_LOST";
  return new MigrationError(code, error.message, { cause: error });
}
