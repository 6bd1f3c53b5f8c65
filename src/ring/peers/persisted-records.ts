/**
 * What a node remembers of the members from one process to the next: their records, each under the
 * id of its member, as they came. So it finds those that have moved since it was configured, and
 * its own next record is above the last.
 */
import { crc32 } from "../../base/crc32.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { MemberTable } from "../../members/member-table.ts";
import { AREA, type Change, type Persistence } from "../../store/persistence.ts";

export interface PersistedRecordsParts {
  readonly table: MemberTable;
  readonly persistence: Persistence;
  readonly log: Logger;
}

export class PersistedRecords {
  readonly #parts: PersistedRecordsParts;
  /** Members whose records have changed since they were written. */
  readonly #changed = new Set<string>();
  #isWriting = false;
  #hasFailed = false;

  constructor(parts: PersistedRecordsParts) {
    this.#parts = parts;
    this.#changed.add(parts.table.self.id);
    parts.table.onChange(({ id }) => this.#changed.add(id));
  }

  /**
   * Takes what is remembered into the table, but for records that have changed since they were
   * written: of those the members tell again. `now`: in ms since the epoch. Rejects as
   * Persistence.scan() does.
   */
  async load(now: () => number): Promise<void> {
    const { table, persistence } = this.#parts;
    const all = async (area: number) =>
      await persistence.scan(Uint8Array.of(area), Uint8Array.of(area + 1));
    const sums = await all(AREA.memberSums);
    const sumOf = new Map(
      sums.map(({ key, value }) => [latin1(key, 1), viewOf(value).getUint32(0)]),
    );
    for (const { key, value } of await all(AREA.members)) {
      const sum = sumOf.get(latin1(key, 1));
      if (sum === undefined || sum === crc32(value, crc32(key))) table.merge(value, now());
    }
  }

  /** Writes what has changed, one batch at a time; to be called now and then. */
  save(): void {
    if (this.#isWriting || this.#changed.size === 0) return;
    const ids = [...this.#changed];
    this.#changed.clear();
    this.#isWriting = true;
    void this.#write(ids).then(() => {
      this.#isWriting = false;
    });
  }

  /** Writes what has changed behind what is being written. */
  async close(): Promise<void> {
    if (this.#changed.size > 0) await this.#write([...this.#changed]);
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
      // They are in memory, and the others have them: what is lost is a head start after the next
      // restart.
      for (const id of ids) this.#changed.add(id);
      const reason = error instanceof Error ? error.message : String(error);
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
    viewOf(sum).setUint32(0, crc32(held.bytes, crc32(key)));
    return [
      { kind: "put", key, value: held.bytes },
      { kind: "put", key: sumKey, value: sum },
    ];
  }
}

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);
