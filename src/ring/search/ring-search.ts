/**
 * Search on a ring member. Every member holds the index definitions and answers surveys. A member
 * with a search engine also indexes its keys, and runs queries. See src/ring/search/README.md.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { SearchEngine, SearchEngineParts } from "../../search/engine.ts";
import type { SearchSource } from "../../search/source.ts";
import type { Call } from "../../store/command.ts";
import { WaitingCaller } from "../commands/client-command.ts";
import { Coordinator } from "./coordinator.ts";
import { replicaSource } from "./replica-source.ts";
import { RingCatalog } from "./ring-catalog.ts";
import { RingSource, type RingSourceParts } from "./ring-source.ts";
import type { EngineParts, MemberParts } from "./search-ring.ts";
import { ShareServer } from "./share-server.ts";
import { Survey } from "./survey.ts";

export class RingSearch {
  readonly catalog: RingCatalog;
  /** What the engine of this member's table must be created with. Pass that engine to attach(). */
  readonly partsOfEngine: Pick<SearchEngineParts, "tokenOf" | "ringSourceOf"> = {
    tokenOf: (key) => Number(this.#parts.ring.placement.positionOf(fromLatin1(key))),
    ringSourceOf: (call, local) => this.#sourceOf(call, local),
  };
  readonly #parts: MemberParts;
  readonly #survey: Survey;
  /** Both are set by attach(). */
  #engine: SearchEngine | undefined;
  #sourceParts: RingSourceParts | undefined;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.catalog = new RingCatalog(parts, {
      indexesChanged: () => this.#defineIndexes(),
      wordsChanged: () => this.#chargeWords(),
    });
    this.#survey = new Survey(parts, this.catalog.replicated);
  }

  /** Makes the engine of this member's table follow the ring's definitions and query the ring. */
  attach(engineParts: EngineParts): void {
    const { engine } = engineParts;
    const { ring } = this.#parts;
    const server = new ShareServer({ ...this.#parts, ...engineParts }, this.#survey);
    const coordinator = new Coordinator(this.#parts, this.#survey, server);
    this.#engine = engine;
    this.#sourceParts = { ...this.#parts, catalog: this.catalog, coordinator };
    let { hash } = ring.topology;
    ring.keeper?.onChange(() => {
      if (ring.topology.hash !== hash) engine.indexes.rebuild();
      hash = ring.topology.hash;
    });
    this.#chargeWords();
    this.#defineIndexes();
  }

  #sourceOf({ client, database }: Call, local: () => SearchSource): SearchSource {
    // Before the format switch there are no indexes to list, and members may not know surveys.
    const hasSearch = this.#parts.store.ringFormat >= RING_FORMAT.jsonAndSearch;
    return client instanceof WaitingCaller && hasSearch
      ? new RingSource(this.#sourceParts!, client.options)
      : replicaSource(local(), this.catalog, database.index);
  }

  #chargeWords(): void {
    this.#engine?.chargeWords(this.catalog.words.lists, this.catalog.words.bytes);
  }

  #defineIndexes(): void {
    for (const { index } of this.#parts.store.databases) {
      const definitions = [...this.catalog.of(index).indexes.values()];
      this.#engine?.indexes.define(index, definitions, this.catalog.isRestoring);
    }
  }
}
