/**
 * Persists the gossip records of the members, unmodified and keyed by member ID. After a restart,
 * the node can then find members that have moved since it was configured, and its own next record
 * supersedes its last one.
 */

import { crc32 } from "../../base/crc32.ts";
import { messageOf } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import { decodeRecord } from "../../gossip/member-record.ts";
import type { MemberTable } from "../../gossip/member-table.ts";
import { view } from "../../link/frame.ts";
import { AREA, type Change, type Persistence } from "../../store/persistence.ts";

export interface PersistedRecordsParts {
  readonly table: MemberTable;
  readonly persistence: Persistence;
  readonly log: Logger;
}

export class PersistedRecords {
  readonly #parts: PersistedRecordsParts;
  /** The IDs of the members whose records have changed since they were written. */
  readonly #changed = new Set<string>();
  /** Before load(), a write would replace the stored record, or make an empty directory look used. */
  #isLoaded = false;
  #isWriting = false;
  #hasFailed = false;

  constructor(parts: PersistedRecordsParts) {
    this.#parts = parts;
    this.#changed.add(parts.table.self.id);
    parts.table.onChange(({ id }) => this.#changed.add(id));
  }

  /**
   * Loads the persisted records into the table. Records with a wrong checksum are skipped, because
   * gossip restores them. `now` returns ms since the Unix epoch. Rejects if Persistence.scan()
   * rejects.
   */
  async load(now: () => number): Promise<void> {
    const { table, persistence } = this.#parts;
    for (const record of await readRecords(persistence)) table.merge(record, now());
    this.#isLoaded = true;
  }

  /** Schedules the deletion of records that the table no longer has. */
  forget(ids: readonly string[]): void {
    for (const id of ids) this.#changed.add(id);
  }

  /** Writes the changed records, unless a write is in progress. Must be called periodically. */
  save(): void {
    if (!this.#isLoaded || this.#isWriting || this.#changed.size === 0) return;
    const ids = [...this.#changed];
    this.#changed.clear();
    this.#isWriting = true;
    void this.#write(ids).then(() => {
      this.#isWriting = false;
    });
  }

  /** Writes the remaining changes, after any write in progress. */
  async close(): Promise<void> {
    if (this.#isLoaded && this.#changed.size > 0) await this.#write([...this.#changed]);
  }

  async #write(ids: readonly string[]): Promise<void> {
    const { persistence, log } = this.#parts;
    try {
      await persistence.write(
        ids.flatMap((id) => this.#changesOf(id)),
        false,
      );
      this.#hasFailed = false;
    } catch (error) {
      // The records are still in memory and on the other members. A failed write only slows down
      // the next restart.
      for (const id of ids) this.#changed.add(id);
      const reason = messageOf(error);
      if (!this.#hasFailed)
        log.warn(
          "Could not write the member records to disk. After a restart, the node will fetch them from the other members.",
          { reason },
        );
      this.#hasFailed = true;
    }
  }

  #changesOf(id: string): Change[] {
    const name = new TextEncoder().encode(id);
    const key = Uint8Array.of(AREA.members, ...name);
    const sumKey = Uint8Array.of(AREA.memberSums, ...name);
    const held = this.#parts.table.held(id);
    if (held === undefined) return [key, sumKey].map((gone) => ({ kind: "delete", key: gone }));
    const sum = new Uint8Array(4);
    view(sum).setUint32(0, crc32(held.bytes, crc32(key)));
    return [
      { kind: "put", key, value: held.bytes },
      { kind: "put", key: sumKey, value: sum },
    ];
  }
}

/** Reads the address that each member last advertised, by member ID. */
export async function readAddresses(persistence: Persistence): Promise<Map<string, HostPort>> {
  const addresses = new Map<string, HostPort>();
  for (const record of (await readRecords(persistence)).map(decodeRecord)) {
    if (record?.addresses[0] !== undefined) addresses.set(record.id, record.addresses[0]);
  }
  return addresses;
}

async function readRecords(persistence: Persistence): Promise<Uint8Array[]> {
  const all = (area: number) => persistence.scan(Uint8Array.of(area), Uint8Array.of(area + 1));
  const sums = await all(AREA.memberSums);
  const sumOf = new Map(sums.map(({ key, value }) => [latin1(key, 1), view(value).getUint32(0)]));
  return (await all(AREA.members)).flatMap(({ key, value }) => {
    const sum = sumOf.get(latin1(key, 1));
    return sum === undefined || sum === crc32(value, crc32(key)) ? [value] : [];
  });
}
