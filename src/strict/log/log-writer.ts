/**
 * Creates the entries that a leader appends to the Raft log: timestamped batches, the entry that
 * creates the state, version switches, and entries that only change the time.
 */
import { LOG_VERSION, SHARD_LOG_VERSION } from "../../base/log-version.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { LogIndex } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { MemberParts } from "../member-parts.ts";
import {
  encodeBegin,
  encodeRewind,
  encodeSplit,
  encodeTime,
  encodeVersion,
  SECRET_BYTES,
  stampBatch,
} from "./entry.ts";
import type { LogClock } from "./log-clock.ts";
import type { LogVersions } from "./log-versions.ts";

/** The maximum age of the log's time while any key has an expiry, in ms. */
const MAX_IDLE_MS = 1000;
/** How often the version entry is repeated while an outdated member is linked, in ms. */
const REPEAT_VERSION_MS = 5000;
/** The limit for batches that wait for the clock. Further batches are sent again by their members. */
const MAX_WAITING_BYTES = 16 * 1024 * 1024;

export interface LogWriterParts {
  readonly machine: StrictMachine;
  readonly clock: LogClock;
  readonly versions: Pick<LogVersions, "common" | "hasOutdated" | "wantedDatabases">;
  readonly runtime: Pick<Runtime, "randomBytes">;
  readonly firstSlots?: MemberParts["firstSlots"];
}

export class LogWriter {
  readonly #parts: LogWriterParts;
  /** The term in which this member proposed the "begin" entry. */
  #begunIn = -1;
  /** The last version entry that this member has appended. */
  #offered = { term: -1, version: 0, databases: 0 };
  /** The batches that arrived before this leader knew the time. */
  #waiting: { readonly batches: Uint8Array[]; bytes: number } | undefined;

  constructor(parts: LogWriterParts) {
    this.#parts = parts;
  }

  /**
   * Appends a batch. Returns false if this member is not the leader or the log refuses it for now.
   */
  append(raft: Raft, batch: Uint8Array): boolean {
    if (raft.role !== "leader") return false;
    const { clock, machine } = this.#parts;
    if (!clock.isSet) return this.#wait(batch);
    this.#begin(raft);
    stampBatch(batch, clock.read(), machine.of, machine.logVersion);
    return raft.propose([batch]).outcome === "appended";
  }

  /**
   * Creates the state of a log that restarts empty after `index`. The other members must copy a table
   * before any entry can be committed, so this cannot wait for the "begin" entry.
   */
  beginEmpty(index: LogIndex): void {
    const { machine, runtime, versions } = this.#parts;
    const slots = this.#parts.firstSlots?.();
    machine.beginAt(index);
    machine.createTable(runtime.randomBytes(SECRET_BYTES), versions.common, slots);
  }

  /** Returns the batches that have waited for the clock, and forgets them. */
  takeWaiting(): readonly Uint8Array[] | undefined {
    const batches = this.#waiting?.batches;
    this.#waiting = undefined;
    return batches;
  }

  /** Appends a step in the split of a shard. Returns false if the log refuses it for now. */
  appendSplit(raft: Raft, step: Uint8Array): boolean {
    const { clock, machine } = this.#parts;
    if (!clock.isSet) return false;
    return raft.propose([encodeSplit(clock.read(), machine.of, step)]).outcome === "appended";
  }

  /** Moves the time forward or back. Returns false if the log refuses the entry for now. */
  appendStep(raft: Raft, byMs: number): boolean {
    const { clock, machine } = this.#parts;
    const time = clock.read();
    const entry =
      byMs > 0
        ? encodeTime(time + byMs, machine.of)
        : encodeRewind(time, machine.of, machine.rewoundMs - byMs);
    return raft.propose([entry]).outcome === "appended";
  }

  /**
   * Must be called periodically, so that the state is created and keys expire even without clients.
   */
  tick(raft: Raft): void {
    if (raft.role !== "leader" || !this.#parts.clock.isSet) return;
    this.#begin(raft);
    this.#switchVersion(raft);
    const { clock, machine, versions } = this.#parts;
    // This entry makes an outdated member that has copied the state stop with a clear error.
    if (clock.age > REPEAT_VERSION_MS && versions.hasOutdated) {
      raft.propose([encodeVersion(clock.read(), machine.of, machine.logVersion)]);
    }
    if (clock.age > MAX_IDLE_MS && machine.hasAnyVolatile) {
      raft.propose([encodeTime(clock.read(), machine.of)]);
    }
  }

  #wait(batch: Uint8Array): boolean {
    this.#waiting ??= { batches: [], bytes: 0 };
    if (this.#waiting.bytes > MAX_WAITING_BYTES) return false;
    this.#waiting.batches.push(new Uint8Array(batch));
    this.#waiting.bytes += batch.length;
    return true;
  }

  /** Proposes the "begin" entry if the state has not had one. It must precede the first batch. */
  #begin(raft: Raft): void {
    const { clock, machine, runtime } = this.#parts;
    if (machine.hasBegun || this.#begunIn === raft.term) return;
    this.#begunIn = raft.term;
    const slots = this.#parts.firstSlots?.();
    const shard = slots && { slots, logVersion: SHARD_LOG_VERSION };
    raft.propose([encodeBegin(clock.read(), runtime.randomBytes(SECRET_BYTES), shard)]);
    this.#switchVersion(raft);
  }

  /** Switches to the newest log version that all members support, and adds the wanted databases. */
  #switchVersion(raft: Raft): void {
    const { clock, machine, versions } = this.#parts;
    const version = Math.max(versions.common, machine.logVersion);
    const databases = version >= LOG_VERSION.moreDatabases ? versions.wantedDatabases : 0;
    const addsDatabases = databases > machine.databaseCount;
    if (version === machine.logVersion && !addsDatabases) return;
    const offered = this.#offered;
    const isOffered = offered.version >= version && offered.databases >= databases;
    if (offered.term === raft.term && isOffered) return;
    const added = addsDatabases ? databases : undefined;
    const { outcome } = raft.propose([encodeVersion(clock.read(), machine.of, version, added)]);
    if (outcome === "appended") this.#offered = { term: raft.term, version, databases };
  }
}
