// Decides when a server writes its RDB file, and tracks the results. With `--members`, Saves runs in
// the supervisor, so that all members report the same state.

import { existsSync } from "node:fs";
import type { Server } from "node:net";
import { basename, dirname } from "node:path";
import { messageOf } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { RdbFile, SaveRequest, SaveStatus } from "../../server/rdb-file.ts";
import { readSaveMark } from "./file-identity.ts";
import type { replaceDump } from "./replace-dump.ts";
import { changesForSave, parseSaveRules } from "./save-rules.ts";
import { warnOfAppendOnly } from "./stale-files.ts";
import { type RdbPlace, type SaveTarget, targetOf } from "./target.ts";

export type { RdbPlace, SaveTarget };

interface SavesParts {
  readonly settings: Settings;
  readonly log: Logger;
  /** See replaceDump(). */
  write(isLast: boolean, signal: AbortSignal): Promise<string | undefined>;
  /** Returns the number of changes that the file lacks. Never rejects. */
  unsavedChanges(): Promise<number> | number;
  /** Makes a new status visible to all clients. */
  publish(status: SaveStatus): Promise<void> | void;
}

/** A failed save is repeated after this time, unless the interval is shorter. */
const RETRY_MS = 60_000;
/** How often the `save` rules are evaluated. */
const RULES_MS = 250;

/** Returns the error reply for a failure. Replies have one line, and one character per byte. */
export const notWritten = (reason: string): string =>
  latin1(Buffer.from(`ERR the RDB file was not written: ${reason.replace(/[\r\n]/g, " ")}`));

interface Outcome {
  /** The error reply, if the file was not written. */
  readonly error: string | undefined;
  /** True if the server may stop, because no outdated file is in place. */
  readonly mayStop: boolean;
  /** True if the save was cancelled in favour of the last save. */
  readonly isCancelled?: true;
}

export class Saves {
  readonly target: SaveTarget;
  status: SaveStatus;
  readonly #parts: SavesParts;
  /** The running save and the one after it. */
  #running: Promise<Outcome> | undefined;
  #next: Promise<Outcome> | undefined;
  /** Cancels the running save. The last save cannot be cancelled. */
  #cancel: AbortController | undefined;
  /** The members at which the running and the next save were requested. */
  readonly #requesters = new Set<number>();
  /**
   * Describes the queued save. `polled` is true if its caller does not wait for it, and so may poll
   * LASTSAVE. `last` is true if SHUTDOWN SAVE has requested it.
   */
  #nextIs = { polled: false, last: false };
  #hasSavedLast = false;
  #claim: Server | undefined;
  #published: Promise<void> | void = undefined;
  #timer: NodeJS.Timeout | undefined;
  #rulesTimer: NodeJS.Timeout | undefined;
  /** When the last save ended, or else when the server started, on the monotonic clock. */
  #attemptedAt = 0;
  /** Like `#attemptedAt`, but only for successful saves. */
  #succeededAt = 0;
  #isOpen = false;

  constructor(place: RdbPlace, parts: SavesParts) {
    this.target = targetOf(place);
    this.#parts = parts;
    this.status = {
      savedAt: this.target.modifiedAtStart ?? Date.now(),
      startedAt: undefined,
      lastDurationMs: undefined,
      hasFailed: false,
      saves: 0,
      rules: typeof place.files.save === "string" ? place.files.save : "",
    };
  }

  /** Allows saves. Call it when the data has been loaded or imported. */
  open(): void {
    const { settings, log } = this.#parts;
    const { files, path, isMember } = this.target;
    this.#isOpen = true;
    // Without a `save` directive, Redis has written its file by its default rules.
    const hasRules = files.save ?? (existsSync(path) && readSaveMark(path) === undefined);
    if (hasRules === true && settings.get("rdbIntervalSeconds") === 0) {
      log.warn(
        "The default save rules of Redis do not refresh the RDB file, because Ringlet logs every write in its data directory instead. If your backups copy the file, add a rule such as save 3600 1, or send BGSAVE first.",
        { path },
      );
    }
    warnOfAppendOnly(this.target, log);
    settings.onChange("rdbIntervalSeconds", () => this.#schedule());
    // A member waits for a whole interval, because its cluster may be down or not yet restored.
    this.#schedule(isMember ? Date.now() : undefined);
    this.#attemptedAt = this.#succeededAt = performance.now();
    this.#followRules();
  }

  setRules(rules: string): void {
    void this.#update({ rules, areRulesSet: true });
    this.#followRules();
  }

  /** Writes the file for a server that is stopping. Resolves to false if that failed. */
  async saveLast(): Promise<boolean> {
    if (this.#hasSavedLast && (await this.#parts.unsavedChanges()) === 0) return true;
    const error = await this.request("last");
    // The last members of a cluster to stop cannot read all keys, which is not a failure.
    return this.target.isMember ? error === undefined : !this.status.hasFailed;
  }

  close(): void {
    const { files, path } = this.target;
    const mayBeExpected = files.save !== false && this.status.rules === "";
    if (this.#isOpen && !this.#hasSavedLast && mayBeExpected && existsSync(path)) {
      this.#parts.log.warn(
        "Without save rules, only SHUTDOWN SAVE refreshes the RDB file when the server stops, so the file lacks the writes since the last save. Send SAVE or SHUTDOWN SAVE before you copy it as a backup.",
        { path },
      );
    }
    this.#isOpen = false;
    clearTimeout(this.#timer);
    clearInterval(this.#rulesTimer);
    this.#claim?.close();
  }

  /** `member` is the index of the member that has received the command. */
  async request(kind: SaveRequest, member = 0): Promise<string | undefined> {
    if (!this.#isOpen) return notWritten("the server is starting or stopping");
    // A job for a Redis Cluster sends BGSAVE to every member, and expects each to accept it.
    if (kind === "start" && this.#requesters.has(member)) {
      return "ERR Background save already in progress";
    }
    this.#requesters.add(member);
    const waits = kind === "finish" || kind === "last";
    if (this.#running === undefined) this.#running = this.#run(kind === "last");
    else {
      this.#nextIs.polled ||= !waits;
      this.#nextIs.last ||= kind === "last";
      // A stopping server may be killed before it has had the time for two saves.
      if (kind === "last") this.#cancel?.abort();
      // The running save may lack the writes that came before this request.
      this.#next ??= this.#running.then(() => {
        this.#next = undefined;
        this.#running = this.#run(this.#nextIs.last);
        return this.#running;
      });
    }
    if (!waits) {
      await this.#published;
      return undefined;
    }
    let outcome = await (this.#next ?? this.#running);
    if (outcome.isCancelled) outcome = await (this.#next ?? this.#running);
    return kind === "last" && outcome.mayStop ? undefined : outcome.error;
  }

  async #run(isLast: boolean): Promise<Outcome> {
    const { log, write } = this.#parts;
    const { path } = this.target;
    const startedAt = Date.now();
    this.#nextIs = { polled: false, last: false };
    const cancel = new AbortController();
    this.#cancel = isLast ? undefined : cancel;
    clearTimeout(this.#timer);
    await this.#update({ startedAt });
    let reason: string | undefined;
    let mayStop = false;
    try {
      this.#claim ??= await (await import("./other-writers.ts")).claimFile(this.target);
      if (!this.#isOpen) this.#claim?.close();
      reason = await write(isLast, cancel.signal);
      mayStop = true;
    } catch (error) {
      if (cancel.signal.aborted) return { error: undefined, mayStop, isCancelled: true };
      reason = messageOf(error);
    }
    const now = Date.now();
    const isSaved = reason === undefined;
    if (reason === undefined) log.info("The RDB file was saved.", { path, ms: now - startedAt });
    else log.error("The RDB file was not saved. The previous file is unchanged.", { path, reason });
    this.#hasSavedLast = isLast && isSaved;
    this.#attemptedAt = performance.now();
    if (isSaved) this.#succeededAt = this.#attemptedAt;
    if (this.#next === undefined) {
      this.#running = undefined;
      this.#requesters.clear();
    }
    await this.#update({
      startedAt: this.#next && now,
      lastDurationMs: now - startedAt,
      hasFailed: !isSaved,
      saves: this.status.saves + (isSaved ? 1 : 0),
      // A job that has requested the next save must not take this file for the result.
      ...(isSaved && !this.#nextIs.polled && { savedAt: now }),
    });
    this.#schedule();
    return { error: reason === undefined ? undefined : notWritten(reason), mayStop };
  }

  #update(changes: Partial<SaveStatus>): Promise<void> | void {
    this.status = { ...this.status, ...changes };
    this.#published = this.#parts.publish(this.status);
    return this.#published;
  }

  #followRules(): void {
    clearInterval(this.#rulesTimer);
    if (!this.#isOpen || this.status.rules === "") return;
    this.#rulesTimer = setInterval(() => void this.#saveIfDue(), RULES_MS);
    this.#rulesTimer.unref?.();
  }

  async #saveIfDue(): Promise<void> {
    const { status } = this;
    const now = performance.now();
    if (this.#running !== undefined) return;
    if (status.hasFailed && now - this.#attemptedAt < RETRY_MS) return;
    const rules = parseSaveRules(status.rules);
    const needed = changesForSave(rules, now - this.#succeededAt, this.target.isMember);
    if (needed === Number.POSITIVE_INFINITY) return;
    const isDue = (await this.#parts.unsavedChanges()) >= needed;
    if (isDue && this.status === status) await this.request("start");
  }

  #schedule(from = this.status.savedAt): void {
    clearTimeout(this.#timer);
    const intervalMs = this.#parts.settings.get("rdbIntervalSeconds") * 1000;
    if (!this.#isOpen || intervalMs === 0 || this.#running !== undefined) return;
    const dueMs = this.status.hasFailed ? RETRY_MS : Math.max(0, from + intervalMs - Date.now());
    this.#timer = setTimeout(() => void this.request("start"), Math.min(dueMs, intervalMs));
    // The timers of jsdom are numbers.
    this.#timer.unref?.();
  }
}

/** The RDB file as the commands of one node see it. */
export class NodeRdbFile implements RdbFile {
  readonly dir: string;
  readonly dbfilename: string;
  savedChanges: number;
  isSaveDeclined = false;
  saveAtStop?: NonNullable<RdbFile["saveAtStop"]>;
  readonly setRules: RdbFile["setRules"];
  readonly #served: ServedNode;
  readonly #target: SaveTarget;
  readonly #request: RdbFile["request"];
  #status: SaveStatus;
  #changesAtStart = 0;
  /** The number of requests that have not been answered. */
  #requests = 0;

  constructor(
    served: ServedNode,
    target: SaveTarget,
    status: SaveStatus,
    { request, setRules }: Pick<RdbFile, "request" | "setRules">,
  ) {
    this.#served = served;
    this.#target = target;
    this.dir = dirname(target.path);
    this.dbfilename = basename(target.path);
    this.#status = status;
    this.#request = request;
    this.setRules = (rules) => {
      this.#status = { ...this.#status, rules, areRulesSet: true };
      setRules(rules);
    };
    // The data directory may hold writes that the file lacks, so a job must not skip its save.
    this.savedChanges = target.folder !== "" && existsSync(target.path) ? -1 : 0;
  }

  /** A save is in progress from its request on, because BGSAVE in a transaction replies at once. */
  get status(): SaveStatus {
    const status = this.#status;
    return this.#requests === 0 ? status : { ...status, startedAt: status.startedAt ?? Date.now() };
  }

  /** The number of changes on this node since the last successful save started. */
  get unsavedChanges(): number {
    return this.#served.dispatcher.statistics.counter("changes") - this.savedChanges;
  }

  request(kind: SaveRequest): Promise<string | undefined> {
    this.#requests++;
    return this.#request(kind).finally(() => this.#requests--);
  }

  warnOfAppendOnly(): void {
    warnOfAppendOnly(this.#target, this.#served.node.log);
  }

  /** Call this whenever the status has changed. */
  update(status: SaveStatus): void {
    if (status.saves > this.#status.saves) this.savedChanges = this.#changesAtStart;
    if (status.startedAt !== this.#status.startedAt) {
      this.#changesAtStart = this.#served.dispatcher.statistics.counter("changes");
    }
    this.#status = status;
  }
}

/** Calls replaceDump(), which is loaded on first use. */
export const writeRdbFile: typeof replaceDump = async (...args) =>
  (await import("./replace-dump.ts")).replaceDump(...args);

/** Gives a node without a supervisor its RDB file, until `closed` resolves. */
export function serveSaves(served: ServedNode, place: RdbPlace, closed: Promise<unknown>): void {
  const { settings, log, state } = served.dispatcher;
  const saves: Saves = new Saves(place, {
    settings,
    log,
    write: (isLast, signal) => writeRdbFile(served, saves.target, isLast, signal),
    unsavedChanges: () => file.unsavedChanges,
    publish: (status) => file.update(status),
  });
  const file = new NodeRdbFile(served, saves.target, saves.status, {
    request: (kind) => saves.request(kind),
    setRules: (rules) => saves.setRules(rules),
  });
  const { ring } = served.node;
  // A member that has left can no longer read the keys.
  ring?.keeper.onLeave(() => {
    file.isSaveDeclined = true;
  });
  let lastSave: Promise<boolean> | undefined;
  file.saveAtStop = async (isForced = false) => {
    if (file.isSaveDeclined || ring?.isFounding) return true;
    if (!isForced && saves.status.rules === "") return true;
    // No client may write after the save has begun.
    const drained = served.isDraining ? Promise.resolve() : served.drain();
    lastSave ??= drained.then(() => saves.saveLast());
    return await lastSave;
  };
  state.rdbFile = file;
  saves.open();
  void closed.then(() => saves.close());
}
