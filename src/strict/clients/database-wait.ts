/**
 * Delays the use of a database above 15 until this member's state has it. A new log begins with 16
 * databases, and a member that restarts learns their number only when it has applied its log.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { sleep } from "../../base/sleep.ts";
import { DATABASES, MAX_DATABASES } from "../../store/kernel/kernel.ts";
import type { DatabaseRequests } from "../log/database-requests.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { StrictMember } from "../member.ts";

export interface DatabaseWaitParts {
  readonly member: Pick<StrictMember, "isReady" | "logVersion">;
  readonly machine: Pick<StrictMachine, "store" | "databaseCount">;
  readonly requests: Pick<DatabaseRequests, "highest" | "agreed">;
  readonly runtime: Runtime;
  readonly settings: Settings;
  isSpare(): boolean;
}

const POLL_MS = 10;

export class DatabaseWait {
  readonly #parts: DatabaseWaitParts;

  constructor(parts: DatabaseWaitParts) {
    this.#parts = parts;
  }

  /** The number of databases that clients can use now. */
  get count(): number {
    const { machine, requests } = this.#parts;
    return machine.store === undefined && this.#parts.isSpare()
      ? requests.agreed
      : machine.databaseCount;
  }

  /** The number of databases that the cluster will have once all its members have started. */
  get expected(): number {
    return this.#isWithheld ? this.count : this.#parts.requests.highest;
  }

  /** Returns a promise if the database may be about to exist. It takes the request timeout at most. */
  until(database: number): Promise<void> | undefined {
    return this.#isPending(database) ? this.#wait(database) : undefined;
  }

  /** Returns the error reply for a database that is configured, but does not exist yet. */
  refusalOf(database: number): string | undefined {
    if (database < this.count || database >= this.#parts.requests.highest) return undefined;
    return this.#isWithheld
      ? `ERR DB index is out of range: databases above ${DATABASES - 1} need log version 10, which the strict databases use once all members are upgraded and running, and none postpones the switch`
      : `TRYAGAIN database ${database} is not available yet, because this member has no leader, or the cluster adds it only when all members are upgraded and running; nothing was changed. See ringlet status`;
  }

  get #isWithheld(): boolean {
    return this.#parts.member.logVersion.blockers.some(({ reason }) => reason !== "unseen");
  }

  #isPending(database: number): boolean {
    if (database < this.count || database >= MAX_DATABASES) return false;
    return database < this.expected || !(this.#parts.member.isReady || this.#parts.isSpare());
  }

  async #wait(database: number): Promise<void> {
    const { runtime, settings } = this.#parts;
    const deadline = runtime.monotonic() + settings.get("requestTimeoutMs");
    while (this.#isPending(database) && runtime.monotonic() < deadline) {
      await sleep(runtime, POLL_MS);
    }
  }
}
