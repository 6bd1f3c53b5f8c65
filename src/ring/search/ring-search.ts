/**
 * Search on a ring member. Every member holds the index definitions and answers surveys. A member
 * with a search engine also indexes its keys, and runs queries. See src/ring/search/README.md.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { SearchEngine } from "../../search/engine.ts";
import { catalogOf } from "../../store/search/index-catalog.ts";
import { WaitingCaller } from "../commands/client-command.ts";
import { Coordinator } from "./coordinator.ts";
import { replicaSource } from "./replica-source.ts";
import { RingCatalog } from "./ring-catalog.ts";
import { RingSource } from "./ring-source.ts";
import type { EngineParts, MemberParts } from "./search-ring.ts";
import { ShareServer } from "./share-server.ts";
import { Survey } from "./survey.ts";

export class RingSearch {
  readonly catalog: RingCatalog;
  readonly #parts: MemberParts;
  readonly #survey: Survey;
  #engine: SearchEngine | undefined;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.catalog = new RingCatalog(parts, () => this.#defineIndexes());
    this.#survey = new Survey(parts, this.catalog.replicated);
  }

  /** Makes the engine of this member's table follow the ring's definitions and query the ring. */
  attach(engineParts: EngineParts): void {
    const { catalog } = this;
    const { engine } = engineParts;
    const { ring, store } = this.#parts;
    const server = new ShareServer({ ...this.#parts, ...engineParts }, this.#survey);
    const coordinator = new Coordinator(this.#parts, this.#survey, server);
    const sourceParts = { ...this.#parts, catalog, coordinator };
    const localSourceOf = engine.sourceOf;
    // Before the format switch there are no indexes to list, and members may not know surveys.
    engine.sourceOf = (call) =>
      call.client instanceof WaitingCaller && store.ringFormat >= RING_FORMAT.jsonAndSearch
        ? new RingSource(sourceParts, call.client.options)
        : replicaSource(localSourceOf(call), catalog, call.database.index);
    engine.indexes.tokenOf = (key) => Number(ring.placement.positionOf(fromLatin1(key)));
    let { hash } = ring.topology;
    ring.keeper?.onChange(() => {
      if (ring.topology.hash !== hash) engine.indexes.rebuild();
      hash = ring.topology.hash;
    });
    // The ring's catalog takes the place of the table's own.
    catalogOf(store).onChange = () => {};
    catalog.onWords = () => engine.chargeWords(catalog.words.lists, catalog.words.bytes);
    catalog.onWords();
    this.#engine = engine;
    this.#defineIndexes();
  }

  #defineIndexes(): void {
    for (const { index } of this.#parts.store.databases) {
      const definitions = [...this.catalog.of(index).indexes.values()];
      this.#engine?.indexes.define(index, definitions, this.catalog.isRestoring);
    }
  }
}
