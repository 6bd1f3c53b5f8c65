/**
 * Replicates function libraries between the members of a ring, with one record for each library.
 * If the cluster has strict databases, their Raft log holds the libraries instead, and the ring
 * runs the same libraries.
 *
 * REQUEST_KIND.libraries carries the requests of cluster/replicated-metadata/replicated-records.ts,
 * and one more:
 *
 *   u8 CATCH_UP        response: empty, after the member has caught up with the Raft log
 */
import { broadcast, otherMembers } from "../cluster/quorum/broadcast.ts";
import {
  ReplicatedRecords,
  type ReplicationParts,
  type SaveRecords,
} from "../cluster/replicated-metadata/replicated-records.ts";
import { REQUEST_KIND } from "../cluster/ring-api.ts";
import type { Libraries, LibraryChange } from "./libraries.ts";

export interface RingLibrariesParts extends ReplicationParts {
  readonly libraries: Libraries;
}

export interface StrictLibraries {
  /** Returns the source code of the libraries that this member has applied from the Raft log. */
  codes(): readonly Uint8Array[];
  catchUp(): Promise<void>;
}

const CATCH_UP = 3;

export class RingLibraries {
  readonly #parts: RingLibrariesParts;
  /** Undefined if the Raft log holds the libraries. */
  #replicated: ReplicatedRecords | undefined;
  #strict: StrictLibraries | undefined;
  /** True if a library failed to load on this member, for example with a timeout. */
  #isIncomplete = false;

  /** `strict` is undefined if the cluster has no strict databases. */
  constructor(parts: RingLibrariesParts, strict?: StrictLibraries) {
    const { ring, libraries } = parts;
    const kind = REQUEST_KIND.libraries;
    this.#parts = parts;
    ring.onRequest(kind, ({ body }) => this.#serve(body));
    if (strict !== undefined) {
      this.useLog(strict);
      return;
    }
    const merged = () => this.#install();
    this.#replicated = new ReplicatedRecords(parts, {
      kind,
      subject: "function libraries",
      merged,
    });
    libraries.persistWith((change) => this.#publish(change));
  }

  /** Takes the libraries from the Raft log from now on. */
  useLog(strict: StrictLibraries): void {
    this.#strict = strict;
    this.#replicated = undefined;
    this.#parts.libraries.mirror(() => strict.codes());
  }

  /** Resolves to the ring's libraries, including those that only other members have received. */
  async collect(): Promise<readonly Uint8Array[]> {
    const replicated = this.#replicated;
    if (replicated === undefined) return [];
    await Promise.all(otherMembers(this.#parts.ring).map((member) => replicated.compare(member)));
    return replicated.records.live.map(({ value }) => value);
  }

  /** Loads the state that was stored on disk, if any, and stores all later changes with `save`. */
  persistWith(stored: Uint8Array | undefined, save: SaveRecords): void {
    const replicated = this.#replicated;
    replicated?.persistWith(stored, () => save(replicated.records.encode()));
  }

  /** Resolves when the members that are up have applied a change from the Raft log. */
  async awaitLog(): Promise<void> {
    const { ring, requestTimeoutMs } = this.#parts;
    await broadcast(ring, REQUEST_KIND.libraries, Uint8Array.of(CATCH_UP), requestTimeoutMs());
  }

  /** Starts the periodic comparison if it is due, and retries libraries that failed to load. */
  tick(): void {
    if (this.#replicated?.tick() && this.#isIncomplete) this.#install();
  }

  /** Records a client's change. Resolves when it is on disk, and on the members that are up. */
  async #publish({ added, removed, isFlush }: LibraryChange): Promise<void> {
    const { records } = this.#replicated!;
    const stamp = records.nextStamp(this.#parts.runtime.now());
    if (isFlush) records.flush(stamp);
    await this.#replicated!.publish([
      ...added.map(({ name, code }) => records.put(name, stamp, code)),
      ...(isFlush ? [] : removed.map((name) => records.put(name, stamp))),
    ]);
  }

  async #serve(body: Uint8Array): Promise<Uint8Array> {
    if (body[0] === CATCH_UP) await this.#strict?.catchUp();
    else if (this.#replicated !== undefined) return this.#replicated.serve(body);
    return new Uint8Array(0);
  }

  /**
   * Loads the records into Lua. Libraries that were loaded on two sides of a partition can
   * conflict. The older library is then deleted, with a tombstone that any later version replaces.
   */
  #install(): void {
    if (this.#replicated === undefined) return;
    const { libraries, log } = this.#parts;
    const { records } = this.#replicated;
    const { live } = records;
    const rejected = libraries.adopt(live.map(({ value }) => value));
    const wasIncomplete = this.#isIncomplete;
    this.#isIncomplete = rejected.some(({ isConflict }) => !isConflict);
    for (const { index, isConflict, reason } of rejected) {
      const { name, stamp } = live[index]!;
      const fields = { library: name, reason };
      if (isConflict) {
        records.put(name, stamp);
        log.warn("A function library was deleted because it conflicts with a newer one.", fields);
      } else if (!wasIncomplete) {
        log.warn("A function library failed to load on this member, which will retry.", fields);
      }
    }
  }
}
