/// <reference path="../runtime/platform-types.ts" preserve="true" />
/**
 * The entry point of `ringlet/collections`: typed data structures that are replicated to the nodes
 * of a cluster with Raft.
 *
 * ```ts
 * const config = defineCell<{ retries: number }>({ name: "config", type: "config@1" });
 * const cell = await config.writer(node);
 * await cell.set({ retries: 3 });
 * for await (const { value } of cell) console.log(value);
 * ```
 */

export type { GroupChoice, GroupOptions } from "../group/definition.ts";
export type { Version } from "../group/state/version.ts";
export {
  type CellChange,
  type CellReader,
  type CellState,
  type CellWriter,
  defineCell,
} from "./cell.ts";
export { bytes, type Codec, int, utf8 } from "./codec/codec.ts";
export { json } from "./codec/json.ts";
export { msgpack } from "./codec/msgpack.ts";
export { ordered } from "./codec/ordered.ts";
export type {
  Changed,
  ChangesOptions,
  ReadConsistency,
  ReadOptions,
  SubscribeOptions,
} from "./collection.ts";
export { ClosedError, CollectionError, type Outcome } from "./collection-error.ts";
export type {
  CollectionHost,
  CollectionOptions,
  Definition,
  OpenOptions,
  ValueOptions,
} from "./definition.ts";
export type { Replaced, Swapped, Updated } from "./keyed/value-collection.ts";
export {
  defineList,
  type ExpectOptions,
  type ListChange,
  type ListReader,
  type ListWriter,
} from "./list.ts";
export {
  defineMap,
  type KeyOptions,
  type MapChange,
  type MapChangesOptions,
  type MapReader,
  type MapWriter,
} from "./map.ts";
export { defineOnce, type OnceReader, type OnceWriter, type Won } from "./once.ts";
export type { Reset } from "./reset.ts";
export {
  defineSet,
  type ReadonlySetLike,
  type SetChange,
  type SetReader,
  type SetWriter,
} from "./set.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "./standard-schema.ts";
export type { When } from "./when.ts";
