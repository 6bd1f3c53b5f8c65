// The SearchSource of a standalone node and of a strict database, whose table has all documents.

import { fromLatin1 } from "../../base/latin1.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import { catalogOf, type IndexCatalog } from "../../store/search/index-catalog.ts";
import { finished } from "../../store/slices/computation.ts";
import { countWords, editsFor } from "../catalog.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";
import type {
  CatalogChange,
  Operation,
  Partitions,
  SearchSource,
  WordsRead,
  Work,
} from "../source.ts";
import { synonymList } from "../words/lists.ts";
import { Deadline } from "./deadline.ts";
import { coveredKeys } from "./documents.ts";
import type { SearchRuntime } from "./parts.ts";
import type { TableIndexes } from "./table-indexes.ts";

export class LocalSource implements SearchSource {
  readonly #indexes: TableIndexes;
  readonly #catalog: IndexCatalog;
  readonly #runtime: SearchRuntime;
  readonly #database: number;
  /** The definitions by their text in the catalog. */
  #parsed = new Map<string, IndexDefinition>();

  constructor(indexes: TableIndexes, runtime: SearchRuntime, database: number) {
    this.#indexes = indexes;
    this.#catalog = catalogOf(indexes.store);
    this.#runtime = runtime;
    this.#database = database;
    this.followCatalog(true);
  }

  /** Creates and drops indexes so that they match the store's catalog. */
  followCatalog(areRestored = false): void {
    const texts = [...this.#catalog.entries(this.#database, "index").values()];
    const unicode = this.#indexes.store.logVersion >= LOG_VERSION.trimPolicies || undefined;
    const parse = (text: string): IndexDefinition => {
      const known = this.#parsed.get(text);
      if (known !== undefined && known.unicode === unicode) return known;
      return { ...JSON.parse(text), ...(unicode && { unicode }) };
    };
    this.#parsed = new Map(texts.map((text) => [text, parse(text)]));
    this.#indexes.define(this.#database, [...this.#parsed.values()], areRestored);
  }

  find(name: ByteString): Work<IndexDefinition | undefined> {
    const resolved = this.#catalog.entries(this.#database, "alias").get(name) ?? name;
    return finished(this.#indexes.definitionOf(this.#database, resolved));
  }

  names(): Work<ByteString[]> {
    return finished([...this.#catalog.entries(this.#database, "index").keys()].sort());
  }

  aliases(): Work<[ByteString, ByteString][]> {
    return finished([...this.#catalog.entries(this.#database, "alias")]);
  }

  readWords<Request, Result>(read: WordsRead<Request, Result>, request: Request): Work<Result> {
    return read.run(this.#catalog.wordsOf(this.#database), request);
  }

  hasSynonyms({ name }: IndexDefinition): boolean {
    return this.#catalog.wordsOf(this.#database).all.has(synonymList(name));
  }

  change(change: CatalogChange): Work<number> {
    const indexes = this.#catalog.entries(this.#database, "index");
    const aliases = this.#catalog.entries(this.#database, "alias");
    const allWords = this.#catalog.words;
    const { workBytes } = this.#indexes.queryMemory;
    const names = { indexes, aliases, words: allWords[this.#database]!, allWords, workBytes };
    const count = countWords(change, names);
    this.#catalog.edit(this.#database, editsFor(change, names));
    return finished(count);
  }

  *deleteDocuments(index: IndexDefinition): Work<void> {
    const { store } = this.#indexes;
    const database = store.databases[this.#database]!;
    for (const keys of coveredKeys(store, this.#database, index)) {
      for (const key of keys.map((text) => fromLatin1(text))) {
        database.remove(store.place(key));
        store.watch?.deleted(database.index, key);
      }
      yield;
    }
  }

  query<Result>(
    index: IndexDefinition,
    timeoutMs: number | undefined,
    work: (partitions: Partitions) => Work<Result>,
  ): Work<Result> {
    const deadline = new Deadline(this.#runtime, timeoutMs);
    const run = <Request, Part>(operation: Operation<Request, Part>, request: Request) =>
      this.#indexes.run(this.#database, index, operation, request, { deadline });
    const partitions: Partitions = {
      count: 1,
      ask: (operation, request) => inList(run(operation, request)),
      askEach: (operation, [request]) =>
        request === undefined ? finished([undefined]) : inList(run(operation, request)),
    };
    return deadline.limit(work(partitions));
  }
}

function* inList<Result>(work: Work<Result>): Work<Result[]> {
  return [yield* work];
}
