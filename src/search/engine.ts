// The search engine of one table. It runs the FT.* commands, which reach it as `store.search`.

import { listOf } from "../base/list-of.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import type { Settings } from "../base/settings/settings.ts";
import { sleep } from "../base/sleep.ts";
import type { SearchRunner } from "../commands/search/family.ts";
import { requireVersion5 } from "../commands/since-version-5.ts";
import { type Call, type Command, CommandError } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { catalogOf } from "../store/search/index-catalog.ts";
import type { IndexReader } from "../store/search/index-reader.ts";
import type { SearchCounters } from "../store/search/search-hooks.ts";
import type { WordLists } from "../store/search/word-lists.ts";
import type { LongReply, Steps, Unfinished } from "../store/slices/steps.ts";
import { Cursors } from "./aggregate/cursors.ts";
import type { SearchContext } from "./commands/context.ts";
import { HANDLERS } from "./commands/handlers.ts";
import { isInDump } from "./commands/in-dump.ts";
import { unsupported } from "./errors.ts";
import type { SearchSource } from "./source.ts";
import { LocalSource } from "./table/local-source.ts";
import type { SearchParts, SearchRuntime } from "./table/parts.ts";
import { TableIndexes } from "./table/table-indexes.ts";
import { type Stem, Stemmers } from "./text/stems.ts";
import { VectorMemory } from "./vector/vector-memory.ts";

/** How often a paused command checks whether a long script has ended, in ms. */
const SCRIPT_POLL_MS = 2;
/** The memory of a word in a list in V8, without its text. */
const WORD_BYTES = 64;

export interface SearchEngineParts extends SearchParts {
  /**
   * Returns what a command runs on in a ring. `local` returns the source of this table alone. If this
   * is given, the ring defines the indexes, and the engine ignores changes of the store's catalog.
   */
  readonly ringSourceOf?: (call: Call, local: () => SearchSource) => SearchSource;
}

/** The client of a command that runs on a source of its own, such as a query over all shards. */
export interface ClientWithSource extends IndexReader {
  readonly searchSource: SearchSource;
}

export class SearchEngine implements SearchRunner {
  readonly isInDump = isInDump;
  readonly indexes: TableIndexes;
  readonly #ringSourceOf: SearchEngineParts["ringSourceOf"];
  readonly #store: EmbeddedStore;
  readonly #runtime: SearchRuntime;
  readonly #cursors: Cursors;
  readonly #settings: Settings;
  readonly #sources = new Map<number, LocalSource>();
  #isClosed = false;

  /**
   * Attaches the engine to a store, and starts to build the indexes in the store's catalog.
   * `loadModule` returns search.wasm, and is called when the first vector field is defined.
   */
  constructor(
    parts: SearchEngineParts,
    loadModule: () => WebAssembly.Module,
    loadStemmers?: () => Stem,
  ) {
    const { store, runtime } = parts;
    this.#ringSourceOf = parts.ringSourceOf;
    this.#store = store;
    this.#runtime = runtime;
    this.#settings = parts.settings;
    this.indexes = new TableIndexes(
      parts,
      new VectorMemory(loadModule),
      new Stemmers(loadStemmers, store.advice),
    );
    this.#cursors = new Cursors(runtime, this.indexes.queryMemory);
    for (const { index } of store.usedDatabases) this.#sourceAt(index);
    if (parts.ringSourceOf === undefined) {
      catalogOf(store).onChange = (database) => {
        this.#sourceAt(database).followCatalog();
        this.chargeWords(catalogOf(store).words);
      };
    }
    this.chargeWords(catalogOf(store).words);
    store.search = this;
  }

  /** Returns what a command runs on. */
  sourceOf(call: Call): SearchSource {
    const local = () => this.#sourceAt(call.database.index);
    const ofClient = (call.client as Partial<ClientWithSource> | undefined)?.searchSource;
    return ofClient ?? this.#ringSourceOf?.(call, local) ?? local();
  }

  #sourceAt(database: number): LocalSource {
    const source =
      this.#sources.get(database) ?? new LocalSource(this.indexes, this.#runtime, database);
    this.#sources.set(database, source);
    return source;
  }

  run(call: Call, command: Command): void {
    const { args, database } = call;
    // An older entry of the Raft log has the result that it had when release 0.2.0 applied it.
    // Scripts can store this text, so it keeps the path that the page has in that release.
    if (command.logVersion! > this.#store.logVersion) {
      throw unsupported(
        command.name.toUpperCase(),
        "docs/reference/search.md lists the supported features",
      );
    }
    const words = listOf(args.length, (index) => args.text(index));
    const source = this.sourceOf(call);
    const readableKeys = (call.client as IndexReader | undefined)?.readableKeys;
    const mayChange = command.changesIndex && readableKeys?.indexCheckOf(command, args);
    const steps = (reply: LongReply) =>
      this.#steps({
        words,
        reply,
        source,
        database: database.index,
        cursors: this.#cursors,
        memory: this.indexes.queryMemory,
        settings: this.#settings,
        clock: this.#runtime,
        readableKeys,
        mayChange,
        stemmers: this.indexes.stemmers,
        hasValkeyOptions: this.#store.logVersion >= LOG_VERSION.valkeySearchOptions,
        // Only a script can store an error, so other callers get the reason.
        requireVersion5: (option, error) =>
          requireVersion5(this.#store, call.isOfScript ? error : () => tooEarly(option)),
      });
    call.goOn({ steps });
  }

  /** Returns the steps of a command. */
  #steps(context: SearchContext): Steps {
    const steps = HANDLERS[context.words[0]!.toLowerCase()]!(context);
    // A command that starts while a script holds the changes is a part of that script.
    return this.#store.changes.isHeld ? steps : this.betweenScripts(steps);
  }

  /** Pauses the steps while the table has the partial writes of a long script. */
  *betweenScripts(steps: Steps): Steps {
    const { changes } = this.#store;
    while (changes.isHeld) yield this.#pause();
    for (const step of steps) {
      yield step;
      while (changes.isHeld) yield this.#pause();
    }
  }

  followLogVersion(): void {
    for (const source of this.#sources.values()) source.followCatalog();
  }

  /** Counts word lists, and further bytes that they need, against the memory limit. */
  chargeWords(all: readonly WordLists[], otherBytes = 0): void {
    const bytes = all.reduce((sum, lists) => sum + lists.bytes + lists.count * WORD_BYTES, 0);
    this.indexes.setWordBytes(bytes + otherBytes);
  }

  wake(): void {
    this.indexes.wake();
  }

  idleMs(): number {
    return this.indexes.idleMs();
  }

  get hasCursors(): boolean {
    return this.#cursors.size !== 0;
  }

  get cursorBytes(): number {
    return this.#cursors.bytes;
  }

  counters(): SearchCounters {
    return this.indexes.counters();
  }

  close(): void {
    this.#isClosed = true;
    this.#cursors.clear();
    this.indexes.close();
  }

  #pause(): Unfinished {
    if (this.#isClosed) {
      throw new CommandError("TRYAGAIN the data was reloaded while the query ran. Send it again");
    }
    const over = sleep(this.#runtime, SCRIPT_POLL_MS);
    // Work that runs without interruption never pauses, so it never calls finish().
    return { over, finish() {} };
  }
}

const tooEarly = (option: string): CommandError =>
  new CommandError(
    `ERR ${option} needs log version 5, which the strict databases use once all members are upgraded and running, and none postpones the switch; nothing was done`,
  );
