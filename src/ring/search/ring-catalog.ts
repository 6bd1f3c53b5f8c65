/**
 * The index definitions and aliases of a ring, as replicated records. Every member holds all of
 * them, whether or not it has a search engine. The same set has the records of ring-words.ts.
 *
 *   name    "<database> <index or alias> <name>"
 *   value   u64 stamp, text (the definition as JSON, or the name of the alias's index)
 *
 * The stamp in the value comes from the clock that stamps keys. FLUSHDB therefore drops an index as
 * it deletes a key: when the floor of the database reaches the stamp.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { liveOf, type NamedRecord } from "../../cluster/replicated-metadata/record-set.ts";
import { ReplicatedRecords } from "../../cluster/replicated-metadata/replicated-records.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { floorIn } from "../../cluster/stamps/floors.ts";
import type { CatalogNames } from "../../search/catalog.ts";
import type { ByteString, IndexDefinition } from "../../search/definition.ts";
import { AREA, type Persistence } from "../../store/persistence.ts";
import type { CatalogEdit } from "../../store/search/index-catalog.ts";
import { isWordRecord, RingWords } from "./ring-words.ts";
import type { MemberParts } from "./search-ring.ts";

export interface DatabaseCatalog {
  readonly indexes: Map<ByteString, IndexDefinition>;
  readonly aliases: Map<ByteString, ByteString>;
  /** The floor of the database when the records were read. */
  readonly floor: bigint;
}

interface CatalogListener {
  /** Called after the indexes or aliases may have changed. */
  indexesChanged(): void;
  /** Called after the words may have changed. */
  wordsChanged(): void;
}

const DISK_KEY = Uint8Array.of(AREA.indexes);

export class RingCatalog {
  readonly replicated: ReplicatedRecords;
  readonly words: RingWords;
  /** True while the records are being loaded from disk. */
  isRestoring = false;
  readonly #parts: MemberParts;
  readonly #listener: CatalogListener;
  readonly #databases = new Map<number, DatabaseCatalog>();
  /** The parsed definitions, so that a change parses only the records that are new. */
  #definitions = new WeakMap<NamedRecord, IndexDefinition>();
  /** The records of indexes and aliases, and whether any has changed since they were last read. */
  readonly #named = new Map<string, NamedRecord>();
  #isStale = false;

  constructor(parts: MemberParts, listener: CatalogListener) {
    const { ring, settings } = parts;
    const kind = REQUEST_KIND.searchCatalog;
    this.#parts = parts;
    this.#listener = listener;
    this.replicated = new ReplicatedRecords(
      {
        ...parts,
        onMembers: (listener) => ring.onMembers(listener),
        requestTimeoutMs: () => settings.get("requestTimeoutMs"),
      },
      { kind, subject: "index definitions", merged: () => this.#follow() },
    );
    parts.store.onRingFormat(() => {
      this.#definitions = new WeakMap();
      this.#read();
    });
    const { records } = this.replicated;
    this.words = new RingWords(parts.store, records);
    records.follower = {
      admits: (record) => !isWordRecord(record) || this.words.admits(record),
      follow: (record, isNewName) => {
        if (isWordRecord(record)) return this.words.follow(record, isNewName);
        this.#named.set(record.name, record);
        this.#isStale = true;
      },
    };
    ring.onRequest(kind, ({ body }) => this.replicated.serve(body));
  }

  /** Loads the stored records, and persists all later changes. */
  async persistIn(persistence: Persistence): Promise<void> {
    const stored = await persistence.get(DISK_KEY);
    await this.words.load(persistence);
    this.isRestoring = true;
    this.replicated.persistWith(stored, () => {
      const value = this.replicated.records.encode(this.#named.values());
      return this.words.save(persistence, [{ kind: "put", key: DISK_KEY, value }]);
    });
    this.isRestoring = false;
    this.#listener.wordsChanged();
  }

  tick(): void {
    // Strict databases have their indexes in the Raft log.
    if (this.#parts.settings.get("strictDatabases") === "all") return;
    this.#followFloors();
    this.replicated.tick();
  }

  of(database: number): DatabaseCatalog & CatalogNames {
    this.#followFloors();
    const { indexes, aliases, floor } = this.#catalogOf(database);
    const allWords = this.words.lists;
    const { workBytes } = this.#parts.store;
    return { indexes, aliases, floor, words: allWords[database]!, allWords, workBytes };
  }

  /** Finds an index by its name or an alias. */
  find(database: number, name: ByteString): IndexDefinition | undefined {
    const { indexes, aliases } = this.of(database);
    return indexes.get(aliases.get(name) ?? name);
  }

  names(database: number): ByteString[] {
    return [...this.of(database).indexes.keys()].sort();
  }

  /** Applies edits, and resolves to the other members that have acknowledged them. */
  publish(database: number, edits: readonly CatalogEdit[]): Promise<Member[]> {
    const { store, runtime } = this.#parts;
    const { records } = this.replicated;
    const version = records.nextStamp(runtime.now());
    const clocks = [
      BigInt(Math.floor(store.now)) << 16n,
      store.newestStamp,
      this.#floorOf(database),
    ];
    const stamp = clocks.reduce((a, b) => (a > b ? a : b)) + 1n;
    const changed = edits.flatMap((edit) => {
      if ("words" in edit) return this.words.put(database, edit, version, stamp);
      const { kind, name, value } = edit;
      const encoded =
        value === undefined ? undefined : new FieldWriter().u64(stamp).text(value).done();
      return records.put(`${database} ${kind} ${name}`, version, encoded);
    });
    this.#follow();
    return this.replicated.publish(changed);
  }

  #follow(): void {
    if (this.#isStale) this.#read();
    this.#listener.wordsChanged();
  }

  #followFloors(): void {
    if (this.words.followFloors()) {
      this.#listener.wordsChanged();
      void this.replicated.save();
    }
    const databases = [...this.#databases];
    if (databases.some(([database, { floor }]) => floor !== this.#floorOf(database))) this.#read();
  }

  /** Rebuilds the catalogs from the records. */
  #read(): void {
    this.#databases.clear();
    for (const record of liveOf([...this.#named.values()]).reverse()) this.#add(record);
    this.#isStale = false;
    // One member may have added an alias while another dropped its index.
    for (const { indexes, aliases } of this.#databases.values()) {
      for (const [alias, name] of aliases) if (!indexes.has(name)) aliases.delete(alias);
    }
    this.#listener.indexesChanged();
  }

  #add(record: NamedRecord): void {
    const [database, kind, ...words] = record.name.split(" ");
    const name = words.join(" ");
    const catalog = this.#catalogOf(Number(database));
    const reader = new FieldReader(record.value);
    const stamp = reader.u64();
    if (stamp <= catalog.floor) {
      this.replicated.records.put(record.name, record.stamp);
      return;
    }
    // A later flush then chooses a floor above the stamp, whatever its member's wall clock says.
    this.#parts.store.kernel.hostObserve(stamp);
    this.#databases.set(Number(database), catalog);
    if (kind === "alias") {
      catalog.aliases.set(name, reader.text());
      return;
    }
    if (!this.#definitions.has(record)) {
      const unicode = this.#parts.store.ringFormat >= RING_FORMAT.orderedWrites;
      this.#definitions.set(record, { ...JSON.parse(reader.text()), ...(unicode && { unicode }) });
    }
    catalog.indexes.set(name, this.#definitions.get(record)!);
  }

  #catalogOf(database: number): DatabaseCatalog {
    const known = this.#databases.get(database);
    return known ?? { indexes: new Map(), aliases: new Map(), floor: this.#floorOf(database) };
  }

  #floorOf(database: number): bigint {
    return floorIn(this.#parts.store, database)?.stamp ?? 0n;
  }
}
