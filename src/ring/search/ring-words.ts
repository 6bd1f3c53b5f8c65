/**
 * The dictionaries and synonyms of a ring. Each word is a record in the catalog's RecordSet, so
 * members that change one list concurrently keep each other's words.
 *
 *   name    "<database> word <list and word, as a pair>", or "<database> list <list>" for the
 *           deletion of a list, which removes all older words of that list
 *   value   u64 stamp from the clock of the keys, u8 1 if the word is in the list
 *
 * A record is forgotten when the floor of its database reaches its stamp. On disk, each record has
 * a key of its own, so a change writes only its words.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { NamedRecord, RecordSet } from "../../cluster/replicated-metadata/record-set.ts";
import { floorIn } from "../../cluster/stamps/floors.ts";
import { joinPair, splitPair } from "../../search/words/lists.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { AREA, type Change, type Persistence } from "../../store/persistence.ts";
import { type WordEdit, WordLists } from "../../store/search/word-lists.ts";

const NAME = /^(\d+) (word|list) (.*)$/s;
const KEY_PREFIX = String.fromCharCode(AREA.indexes);
const LOADED_PER_PAGE = 4096;
/** The memory of a record in V8, without its name. */
const RECORD_BYTES = 400;

export const isWordRecord = ({ name }: NamedRecord): boolean => NAME.test(name);

export class RingWords {
  /** The estimated memory of the records, including those of deleted words. */
  bytes = 0;
  /** The lists of each database. */
  readonly lists: readonly WordLists[];
  readonly #store: EmbeddedStore;
  readonly #records: RecordSet;
  /** For each database that has records, the floor up to which they have been removed. */
  readonly #floors = new Map<number, bigint>();
  /** The names of the records that differ from the disk. Undefined without a disk. */
  #unsaved: Set<string> | undefined;

  constructor(store: EmbeddedStore, records: RecordSet) {
    this.#store = store;
    this.#records = records;
    this.lists = store.databases.map(() => new WordLists());
  }

  /** Makes the records of a local edit. `version` orders records, and `stamp` orders flushes. */
  put(database: number, edit: WordEdit, version: number, stamp: bigint): NamedRecord[] {
    const { kind, name: list, words } = edit;
    const records = this.#records;
    const value = new FieldWriter()
      .u64(stamp)
      .u8(Number(kind === "addWords"))
      .done()
      .slice();
    if (kind === "deleteList") return [records.put(`${database} list ${list}`, version, value)];
    // Unchanged words are sent again, because an earlier change may not have reached a quorum.
    return words
      .map((word) => `${database} word ${joinPair(list, word)}`)
      .filter((name) => kind === "addWords" || records.get(name) !== undefined)
      .map((name) => records.put(name, version, value));
  }

  /** Returns false if a flush or the deletion of its list has removed a record. */
  admits(record: NamedRecord): boolean {
    const { database, list, word, stamp } = parse(record);
    if (stamp <= this.#floorOf(database)) return false;
    const deletion = this.#records.get(`${database} list ${list}`);
    return word === undefined || deletion === undefined || deletion.stamp < record.stamp;
  }

  /** Applies a record that has been merged. */
  follow(record: NamedRecord, isNewName: boolean): void {
    const { database, list, word, stamp, isListed } = parse(record);
    // A later flush then chooses a floor above the stamp, whatever its member's wall clock says.
    this.#store.kernel.hostObserve(stamp);
    if (!this.#floors.has(database)) this.#floors.set(database, this.#floorOf(database));
    if (isNewName) this.bytes += sizeOf(record);
    this.#unsaved?.add(record.name);
    if (word === undefined) {
      this.#sweep(database, list);
      return;
    }
    const kind = isListed ? "addWords" : "deleteWords";
    this.lists[database]!.apply({ kind, name: list, words: [word] });
  }

  /** Removes the records that have been flushed. Returns true if a floor has risen. */
  followFloors(): boolean {
    const risen = [...this.#floors].filter(([one, floor]) => floor !== this.#floorOf(one));
    for (const [database] of risen) {
      this.#floors.set(database, this.#floorOf(database));
      this.#sweep(database);
    }
    return risen.length !== 0;
  }

  /** Merges the stored records. From then on, save() writes the changes. */
  async load(persistence: Persistence): Promise<void> {
    const unsaved = new Set(this.#records.all.filter(isWordRecord).map(({ name }) => name));
    this.#unsaved = unsaved;
    const end = Uint8Array.of(AREA.indexes + 1);
    for (let last = ""; ;) {
      const page = await persistence.scan(keyOf(`${last}\0`), end, { entries: LOADED_PER_PAGE });
      if (page.length === 0) return;
      for (const { key, value } of page) {
        last = latin1(key).slice(KEY_PREFIX.length);
        if (this.#records.merge(value)) unsaved.delete(last);
        else unsaved.add(last);
      }
    }
  }

  /** Writes the changed records, together with other changes. */
  async save(persistence: Persistence, others: readonly Change[]): Promise<void> {
    const names = [...this.#unsaved!];
    this.#unsaved!.clear();
    const changes = names.map((name): Change => {
      const [key, record] = [keyOf(name), this.#records.get(name)];
      if (record === undefined) return { kind: "delete", key };
      return { kind: "put", key, value: this.#records.encode([record]).slice() };
    });
    try {
      await persistence.write([...others, ...changes], true);
    } catch (error) {
      for (const name of names) this.#unsaved!.add(name);
      throw error;
    }
  }

  /** Forgets the records that are no longer admitted, and rebuilds one list or all lists. */
  #sweep(database: number, list?: string): void {
    const lists = this.lists[database]!;
    const prefix = `${database} ${list === undefined ? "" : `word ${joinPair(list, "")}`}`;
    for (const name of list === undefined ? lists.all.keys() : [list]) {
      lists.apply({ kind: "deleteList", name, words: [] });
    }
    for (const record of this.#records.all) {
      if (!record.name.startsWith(prefix) || !isWordRecord(record)) continue;
      if (this.admits(record)) {
        const { list: name, word, isListed } = parse(record);
        if (isListed) lists.apply({ kind: "addWords", name, words: [word!] });
      } else {
        this.#records.forget(record);
        this.bytes -= sizeOf(record);
        this.#unsaved?.add(record.name);
      }
    }
  }

  #floorOf(database: number): bigint {
    return floorIn(this.#store, database)?.stamp ?? 0n;
  }
}

const keyOf = (name: string): Uint8Array => fromLatin1(KEY_PREFIX + name);
const sizeOf = ({ name }: NamedRecord): number => RECORD_BYTES + name.length;

function parse({ name, value }: NamedRecord) {
  const [, database, kind, rest] = NAME.exec(name)!;
  const [list, word] = kind === "word" ? splitPair(rest!) : [rest!];
  const fields = new FieldReader(value);
  const [stamp, isListed] = [fields.u64(), fields.u8() === 1];
  return { database: Number(database), list, word, stamp, isListed };
}
