/**
 * Search for Durable Objects. It is a separate entry point, so that Workers without search do not
 * bundle its code. Nodes on Node.js, Deno and Bun always have search.
 */
import vectors from "../../search.wasm";
import { makeSearch } from "../../server/search-commands.ts";
import type { SearchOption } from "./object-options.ts";

/**
 * Enables the `FT.*` commands in a Durable Object.
 *
 * @example
 * ```js
 * import { nodeObject } from "ringlet/workers";
 * import { search } from "ringlet/search";
 *
 * export const Store = nodeObject((env) => ({ password: env.RINGLET_PASSWORD, search }));
 * ```
 */
export const search: SearchOption = {
  attach: (dispatcher, sizes) => makeSearch(dispatcher, () => vectors, undefined, sizes),
};
