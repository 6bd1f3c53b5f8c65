// Entry point of search.wasm, which stores vectors, computes their distances, and links them in an
// HNSW graph. Each instance holds the vectors of one field. src/search/vector/ is the host side.

export { encodeQuery, storeInput } from "./search/codes";
export { distanceTo, lowerBounds } from "./search/distance";
export { clearGraph, markRemoved } from "./search/graph";
export { allowed, batch, capacity, configure, estimates, found, input, reserve, vectorBytes } from "./search/layout";
export { link } from "./search/link";
export { release, repair, replaceEntry } from "./search/repair";
export { searchGraph } from "./search/walk";
