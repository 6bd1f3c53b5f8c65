/** Search for Durable Objects, with the stemmers of all languages. They are large, and so optional. */
import { snowballStemmers } from "../../search/text/snowball.ts";
import vectors from "../../search.wasm";
import { makeSearch } from "../../server/search-commands.ts";
import stemmers from "../../stemmers.wasm";
import type { SearchOption } from "./object-options.ts";

/**
 * Enables the `FT.*` commands in a Durable Object, with every `LANGUAGE`.
 *
 * @example
 * ```js
 * import { nodeObject } from "ringlet/workers";
 * import { search } from "ringlet/search/languages";
 *
 * export const Store = nodeObject((env) => ({ password: env.RINGLET_PASSWORD, search }));
 * ```
 */
export const search: SearchOption = {
  attach: (dispatcher, sizes) =>
    makeSearch(
      dispatcher,
      () => vectors,
      () => snowballStemmers(stemmers),
      sizes,
    ),
};
