/** What a leader puts into the log: batches with their time, the entry that the state begins with, and time that passes. */
import type { Runtime } from "../base/runtime.ts";
import type { Raft } from "../raft/raft.ts";
import { encodeBegin, encodeTime, encodeVersion, SECRET_BYTES, stampBatch } from "./entry.ts";
import type { LogClock } from "./log-clock.ts";
import type { LogVersions } from "./log-versions.ts";
import type { StrictMachine } from "./machine.ts";

/** How old the time of the log may be while keys expire, in ms. */
const MAX_IDLE_MS = 1000;
/** How often the version entry is repeated while an outdated member is linked, in ms. */
const REPEAT_VERSION_MS = 5000;

export interface LogWriterParts {
  readonly machine: StrictMachine;
  readonly clock: LogClock;
  readonly versions: Pick<LogVersions, "common" | "hasOutdated">;
  readonly runtime: Pick<Runtime, "randomBytes">;
}

export class LogWriter {
  readonly #parts: LogWriterParts;
  /** The term in which this member has begun the state. */
  #begunIn = -1;
  /** The last version entry that this member has appended. */
  #offered = { term: -1, version: 0 };

  constructor(parts: LogWriterParts) {
    this.#parts = parts;
  }

  /** Puts a batch into the log; false: this member does not lead, or the log takes no more now. */
  append(raft: Raft, batch: Uint8Array): boolean {
    if (raft.role !== "leader") return false;
    this.#begin(raft);
    const { clock, machine } = this.#parts;
    stampBatch(batch, clock.stamp(), machine.of, machine.logVersion);
    return raft.propose([batch]).outcome === "appended";
  }

  /** To be called now and then: the state begins also where no client wants anything, and keys expire. */
  tick(raft: Raft): void {
    if (raft.role !== "leader") return;
    this.#begin(raft);
    this.#switchVersion(raft);
    const { clock, machine, versions } = this.#parts;
    // An outdated member that has copied the state stops, with a reason, at the next entry.
    if (clock.age > REPEAT_VERSION_MS && versions.hasOutdated) {
      raft.propose([encodeVersion(clock.stamp(), machine.of, machine.logVersion)]);
    }
    if (clock.age > MAX_IDLE_MS && machine.hasAnyVolatile) {
      raft.propose([encodeTime(clock.stamp(), machine.of)]);
    }
  }

  /** There is no batch before the first entry. */
  #begin(raft: Raft): void {
    const { clock, machine, runtime } = this.#parts;
    if (machine.store !== undefined || this.#begunIn === raft.term) return;
    this.#begunIn = raft.term;
    raft.propose([encodeBegin(clock.stamp(), runtime.randomBytes(SECRET_BYTES))]);
    this.#switchVersion(raft);
  }

  /** Switches to the newest log version that all members support. */
  #switchVersion(raft: Raft): void {
    const { clock, machine, versions } = this.#parts;
    const version = versions.common;
    if (version <= machine.logVersion) return;
    if (this.#offered.term === raft.term && this.#offered.version >= version) return;
    const { outcome } = raft.propose([encodeVersion(clock.stamp(), machine.of, version)]);
    if (outcome === "appended") this.#offered = { term: raft.term, version };
  }
}
