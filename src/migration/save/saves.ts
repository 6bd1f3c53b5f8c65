// Decides when a server writes its RDB file, and tracks the results. With `--members`, Saves runs in
// the supervisor, so that all members report the same state.

import { existsSync, statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { latin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { RdbFile, SaveRequest, SaveStatus } from "../../server/rdb-file.ts";
import { namesOf } from "../find.ts";
import type { RdbPlace, SaveTarget } from "./target.ts";

export type { RdbPlace, SaveTarget };

interface SavesParts {
  readonly settings: Settings;
  readonly log: Logger;
  write(): Promise<void>;
  /** Makes a new status visible to all clients. */
  publish(status: SaveStatus): Promise<void> | void;
}

/** A failed save is repeated after this time, unless the interval is shorter. */
const RETRY_MS = 60_000;

/** Returns the error reply for a failure. Replies have one line, and one character per byte. */
export const notWritten = (reason: string): string =>
  latin1(Buffer.from(`ERR the RDB file was not written: ${reason.replace(/[\r\n]/g, " ")}`));

export class Saves {
  readonly target: SaveTarget;
  status: SaveStatus;
  readonly #parts: SavesParts;
  /** The running save and the one after it. Each resolves to its error reply, if any. */
  #running: Promise<string | undefined> | undefined;
  #next: Promise<string | undefined> | undefined;
  #published: Promise<void> | void = undefined;
  #timer: NodeJS.Timeout | undefined;
  #isOpen = false;

  constructor(place: RdbPlace, parts: SavesParts) {
    const path = resolve(place.files.dir ?? ".", namesOf(place.files).rdb);
    const modifiedAtStart = existsSync(path) ? statSync(path).mtimeMs : undefined;
    this.target = { ...place, path, modifiedAtStart };
    this.#parts = parts;
    this.status = {
      savedAt: modifiedAtStart ?? Date.now(),
      startedAt: undefined,
      lastDurationMs: undefined,
      hasFailed: false,
      saves: 0,
    };
  }

  /** Allows saves. Call it when the data has been loaded or imported. */
  open(): void {
    const { settings, log } = this.#parts;
    const { files, path, isMember } = this.target;
    this.#isOpen = true;
    if (files.save && settings.get("rdbIntervalSeconds") === 0) {
      log.warn(
        "The save rules do not refresh the RDB file, because Ringlet logs every write in its data directory instead. If your backups copy the file, set rdb-interval to a number of seconds, or send BGSAVE first.",
        { path },
      );
    }
    settings.onChange("rdbIntervalSeconds", () => this.#schedule());
    // A member waits for a whole interval, because its cluster may be down or not yet restored.
    this.#schedule(isMember ? Date.now() : undefined);
  }

  close(): void {
    this.#isOpen = false;
    clearTimeout(this.#timer);
  }

  async request(kind: SaveRequest): Promise<string | undefined> {
    if (!this.#isOpen) return notWritten("the server is starting or stopping");
    if (this.#running === undefined) this.#running = this.#run();
    else if (kind === "start") return "ERR Background save already in progress";
    else {
      // The running save may lack the writes that came before this request.
      this.#next ??= this.#running.then(() => {
        this.#next = undefined;
        this.#running = this.#run();
        return this.#running;
      });
    }
    if (kind === "finish") return this.#next ?? this.#running;
    await this.#published;
    return undefined;
  }

  async #run(): Promise<string | undefined> {
    const { log, write } = this.#parts;
    const { path } = this.target;
    const startedAt = Date.now();
    clearTimeout(this.#timer);
    await this.#update({ startedAt });
    const reason = await write().then(
      () => undefined,
      ({ message }: Error) => message,
    );
    const now = Date.now();
    if (reason === undefined) log.info("The RDB file was saved.", { path, ms: now - startedAt });
    else log.error("The RDB file was not saved. The previous file is unchanged.", { path, reason });
    if (this.#next === undefined) this.#running = undefined;
    await this.#update({
      startedAt: this.#next && now,
      lastDurationMs: now - startedAt,
      hasFailed: reason !== undefined,
      ...(reason === undefined && { savedAt: now, saves: this.status.saves + 1 }),
    });
    this.#schedule();
    return reason === undefined ? undefined : notWritten(reason);
  }

  #update(changes: Partial<SaveStatus>): Promise<void> | void {
    this.status = { ...this.status, ...changes };
    this.#published = this.#parts.publish(this.status);
    return this.#published;
  }

  #schedule(from = this.status.savedAt): void {
    clearTimeout(this.#timer);
    const intervalMs = this.#parts.settings.get("rdbIntervalSeconds") * 1000;
    if (!this.#isOpen || intervalMs === 0 || this.#running !== undefined) return;
    const dueMs = this.status.hasFailed ? RETRY_MS : Math.max(0, from + intervalMs - Date.now());
    this.#timer = setTimeout(() => void this.request("start"), Math.min(dueMs, intervalMs));
  }
}

/** The RDB file as the commands of one node see it. */
export class NodeRdbFile implements RdbFile {
  readonly dir: string;
  readonly dbfilename: string;
  readonly request: RdbFile["request"];
  status: SaveStatus;
  savedChanges = 0;
  readonly #served: ServedNode;
  #changesAtStart = 0;

  constructor(
    served: ServedNode,
    { path }: SaveTarget,
    status: SaveStatus,
    request: RdbFile["request"],
  ) {
    this.#served = served;
    this.dir = dirname(path);
    this.dbfilename = basename(path);
    this.status = status;
    this.request = request;
  }

  /** Call this when a save starts and when it ends. */
  update(status: SaveStatus): void {
    if (status.saves > this.status.saves) this.savedChanges = this.#changesAtStart;
    this.#changesAtStart = this.#served.dispatcher.statistics.counter("changes");
    this.status = status;
  }
}

/** Writes the file, with code that is loaded on first use. */
export const writeRdbFile = async (served: ServedNode, target: SaveTarget): Promise<void> =>
  (await import("./replace-dump.ts")).replaceDump(served, target);

/** Gives a node without a supervisor its RDB file, until `closed` resolves. */
export function serveSaves(served: ServedNode, place: RdbPlace, closed: Promise<unknown>): void {
  const { settings, log, state } = served.dispatcher;
  const saves: Saves = new Saves(place, {
    settings,
    log,
    write: () => writeRdbFile(served, saves.target),
    publish: (status) => file.update(status),
  });
  const file = new NodeRdbFile(served, saves.target, saves.status, (kind) => saves.request(kind));
  state.rdbFile = file;
  saves.open();
  void closed.then(() => saves.close());
}
