/**
 * Replicates function libraries between the members of a ring. Any member accepts a change, and
 * sends it to the members that are up. A member that missed changes finds that out by comparing
 * digests: with each member that connects, and with one other member every few seconds.
 *
 * If the cluster has strict databases, their Raft log holds the libraries instead, and the ring
 * runs the same libraries.
 *
 * A request (REQUEST_KIND.libraries) starts with a u8:
 *
 *   COMPARE    u64 digest        response: all records, or nothing if the digest is equal
 *   MERGE      records           response: empty
 *   CATCH_UP   nothing           response: empty, after the member has caught up with the Raft log
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { concat } from "../codec/concat.ts";
import { broadcast, otherMembers } from "../ring/commands/broadcast.ts";
import type { MemberEvent } from "../ring/peers/peers.ts";
import type { Member } from "../ring/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring/ring-api.ts";
import type { Libraries, LibraryChange } from "./libraries.ts";
import { LibraryRecords } from "./library-records.ts";

export interface RingLibrariesParts {
  readonly ring: RingPort;
  onMembers(listener: (event: MemberEvent) => void): void;
  readonly libraries: Libraries;
  readonly runtime: Pick<Runtime, "now" | "monotonic">;
  readonly log: Logger;
  readonly requestTimeoutMs: () => number;
  /** The strict databases of the cluster, if it has any. */
  readonly strict: StrictLibraries | undefined;
}

export interface StrictLibraries {
  /** Returns the source code of the libraries that this member has applied from the Raft log. */
  codes(): readonly Uint8Array[];
  catchUp(): Promise<void>;
}

const COMPARE = 1;
const MERGE = 2;
const CATCH_UP = 3;
const COMPARE_EVERY_MS = 3000;
const NOTHING = new Uint8Array(0);

export class RingLibraries {
  readonly #parts: RingLibrariesParts;
  readonly #records = new LibraryRecords();
  #save: ((state: Uint8Array) => Promise<void>) | undefined;
  /** True if a library failed to load on this member, for example with a timeout. */
  #isIncomplete = false;
  #comparedAt: number;
  #turn = 0;

  constructor(parts: RingLibrariesParts) {
    const { ring, libraries, runtime, strict } = parts;
    this.#parts = parts;
    this.#comparedAt = runtime.monotonic();
    ring.onRequest(REQUEST_KIND.libraries, ({ body }) => this.#serve(body));
    if (strict !== undefined) {
      libraries.mirror(() => strict.codes());
      return;
    }
    libraries.persistWith((change) => this.#publish(change));
    parts.onMembers(({ kind, member }) => {
      if (kind === "up" && ring.dnode(member) === undefined) void this.#compare(member);
    });
  }

  /** Loads the state that was stored on disk, if any, and stores all later changes with `save`. */
  persistWith(stored: Uint8Array | undefined, save: (state: Uint8Array) => Promise<void>): void {
    if (this.#parts.strict !== undefined) return;
    if (stored !== undefined && this.#records.merge(stored)) this.#install();
    this.#save = save;
  }

  /** Resolves when the members that are up have applied a change from the Raft log. */
  awaitLog(): Promise<void> {
    const { ring, requestTimeoutMs } = this.#parts;
    return broadcast(ring, REQUEST_KIND.libraries, Uint8Array.of(CATCH_UP), requestTimeoutMs());
  }

  /** Starts the periodic comparison if it is due. */
  tick(): void {
    const { ring, runtime, strict } = this.#parts;
    const now = runtime.monotonic();
    if (strict !== undefined || now - this.#comparedAt < COMPARE_EVERY_MS) return;
    this.#comparedAt = now;
    if (this.#isIncomplete) this.#install();
    const others = otherMembers(ring);
    if (others.length > 0) void this.#compare(others[this.#turn++ % others.length]!);
  }

  /** Records a client's change. Resolves when it is on disk, and on the members that are up. */
  async #publish({ added, removed, isFlush }: LibraryChange): Promise<void> {
    const { ring, runtime, requestTimeoutMs } = this.#parts;
    const records = this.#records;
    const stamp = records.nextStamp(runtime.now());
    if (isFlush) records.flush(stamp);
    const changed = [
      ...added.map(({ name, code }) => records.put(name, stamp, code)),
      ...(isFlush ? [] : removed.map((name) => records.put(name, stamp))),
    ];
    const body = concat([Uint8Array.of(MERGE), records.encode(changed)]);
    await Promise.all([
      this.#save?.(records.encode()),
      broadcast(ring, REQUEST_KIND.libraries, body, requestTimeoutMs()),
    ]);
  }

  async #serve(body: Uint8Array): Promise<Uint8Array> {
    const rest = body.subarray(1);
    switch (body[0]) {
      case COMPARE:
        return new FieldReader(rest).u64() === this.#records.digest
          ? NOTHING
          : this.#records.encode();
      case MERGE:
        await this.#merge(rest);
        return NOTHING;
      case CATCH_UP:
        await this.#parts.strict?.catchUp();
        return NOTHING;
      default:
        throw new RingletError("MALFORMED_REQUEST", "the request about functions is unknown");
    }
  }

  /** Fetches a member's records if they differ. After a failure, a later comparison retries. */
  async #compare(member: Member): Promise<void> {
    const { ring, log, requestTimeoutMs } = this.#parts;
    const body = new FieldWriter().u8(COMPARE).u64(this.#records.digest).done();
    try {
      const records = await ring.request(member, REQUEST_KIND.libraries, body, requestTimeoutMs());
      if (records.length > 0) await this.#merge(records);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      // A member without Lua, or of an earlier release, has no libraries.
      if (error.code === "UNKNOWN_KIND") return;
      log.debug("Could not compare function libraries with a member.", {
        member: member.index,
        error: error.message,
      });
    }
  }

  async #merge(encoded: Uint8Array): Promise<void> {
    if (!this.#records.merge(encoded)) return;
    this.#install();
    await this.#save?.(this.#records.encode()).catch((error: unknown) => {
      this.#parts.log.warn("Could not write the function libraries to disk.", {
        error: String(error),
      });
    });
  }

  /**
   * Loads the records into Lua. Libraries that were loaded on two sides of a partition can
   * conflict. The older library is then deleted, with a tombstone that any later version replaces.
   */
  #install(): void {
    const { libraries, log } = this.#parts;
    const { live } = this.#records;
    const rejected = libraries.adopt(live.map(({ code }) => code));
    const wasIncomplete = this.#isIncomplete;
    this.#isIncomplete = rejected.some(({ isConflict }) => !isConflict);
    for (const { index, isConflict, reason } of rejected) {
      const { name, stamp } = live[index]!;
      const fields = { library: name, reason };
      if (isConflict) {
        this.#records.put(name, stamp);
        log.warn("A function library was deleted because it conflicts with a newer one.", fields);
      } else if (!wasIncomplete) {
        log.warn("A function library failed to load on this member, which will retry.", fields);
      }
    }
  }
}
