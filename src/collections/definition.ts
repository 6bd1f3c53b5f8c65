/**
 * Collection definitions: the options that identify a collection, and how it is opened on a node.
 */
import { RingletError } from "../base/errors.ts";
import { readOptions } from "../base/options/options.ts";
import { type GroupChoice, GroupDefinition } from "../group/definition.ts";
import { GroupError } from "../group/error.ts";
import type { MachineHost, WaitOptions } from "../group/state/hosted.ts";
import type { MachineKind } from "../group/state/machine.ts";
import { DEFINITION, MAP_DEFINITION, OPEN, optionsOf } from "./call-options.ts";
import type { Codec } from "./codec/codec.ts";
import { msgpack } from "./codec/msgpack.ts";
import type { Collection, CollectionMachine, Opened } from "./collection.ts";
import { abortError, collectionError, collectionErrorOf } from "./collection-error.ts";
import type { FrontName } from "./front.ts";
import type { StandardSchema } from "./standard-schema.ts";

/** A node or client on which collections can be opened. `group` is the default group. */
export interface CollectionHost {
  readonly group: MachineHost;
  /** Returns a group by name or by its options. */
  groupOf?(choice: GroupChoice): MachineHost;
}

/** The options that identify a collection and limit its writes. */
export interface CollectionOptions {
  /**
   * The name of the collection. All applications that open this name in the same group share the
   * data.
   */
  readonly name: string;
  /**
   * A name and version that you choose for the type of the values, such as "config@1". Opening the
   * collection with a different type fails with COLLECTION_TYPE_MISMATCH.
   */
  readonly type: string;
  /**
   * The Raft group that replicates the collection: a name, or a name with members and settings. It
   * must be the same wherever the collection is opened. Each group has its own log and leader.
   * Default: the group "default".
   */
  readonly group?: GroupChoice | undefined;
  /**
   * The maximum size of one write, in bytes. Default: 1 MiB. The group's own limit also applies.
   */
  readonly maxEntryBytes?: number | undefined;
}

export const DEFAULT_MAX_ENTRY_BYTES = 1024 * 1024;

/** The options that control how values are validated and encoded. */
export interface ValueOptions<In, Out> {
  /** The codec that encodes values. Default: msgpack(), or ordered() for a Set. */
  readonly codec?: Codec<Out> | undefined;
  /** A Standard Schema that validates each value on the node that writes it. */
  readonly schema?: StandardSchema<In, Out> | undefined;
  /**
   * If true, the schema also validates values when they are read. This requires a synchronous
   * schema. Default: false.
   */
  readonly strict?: boolean | undefined;
}

/** ValueOptions whose types are inferred from a schema. */
export interface WithSchema<S extends StandardSchema> {
  readonly schema: S;
  readonly codec?: Codec<OutputOf<S>> | undefined;
  readonly strict?: boolean | undefined;
}

export type InputOf<S extends StandardSchema> = NonNullable<S["~standard"]["types"]>["input"];
export type OutputOf<S extends StandardSchema> = NonNullable<S["~standard"]["types"]>["output"];

export interface OpenOptions extends WaitOptions {
  /**
   * If true, opening does not wait for a leader when this node already has the collection. Default:
   * false.
   */
  readonly mayBeOffline?: boolean | undefined;
}

/**
 * The definition of a collection, which opens it on a node. `writer` and `reader` resolve when the
 * collection is available on that node and online. They reject with COLLECTION_TYPE_MISMATCH,
 * COLLECTION_OFFLINE, COLLECTION_CLOSED or COLLECTION_ABORTED.
 */
export interface Definition<Writer extends Reader, Reader> {
  readonly name: string;
  /**
   * The id of the collection's Raft group. Groups with the same name, members and settings have the
   * same id.
   */
  readonly groupId: string;
  /** Opens the collection for reading and writing, and creates it if it does not exist. */
  writer(node: CollectionHost, options?: OpenOptions): Promise<Writer>;
  /** Opens the collection read-only. */
  reader(node: CollectionHost, options?: OpenOptions): Promise<Reader>;
}

/** The parts of a definition that depend on the kind of collection. */
export interface Front<M extends CollectionMachine, Writer> {
  /** The kind of collection. It is part of the identity, so a Cell cannot be opened as a Map. */
  readonly front: FrontName;
  readonly machine: MachineKind<M>;
  /** The ids of the codecs, and anything else that must match between users of the collection. */
  readonly codecs: readonly string[];
  readonly make: (opened: Opened<M>) => Writer;
}

export function define<M extends CollectionMachine, Writer extends Collection<M, unknown>>(
  options: CollectionOptions,
  { front, machine, codecs, make }: Front<M, Writer>,
): Definition<Writer, Writer> {
  readOptions(front === "map" ? MAP_DEFINITION : DEFINITION, options);
  const { name, type, group, maxEntryBytes = DEFAULT_MAX_ENTRY_BYTES } = options;
  assertText("name", name);
  assertText("type", type);
  if (!Number.isSafeInteger(maxEntryBytes) || maxEntryBytes < 1) {
    throw badDefinition(`maxEntryBytes must be a positive integer, not ${maxEntryBytes}`);
  }
  const identity = { name, type: [front, type, ...codecs].join(" ") };
  const { id: groupId } = new GroupDefinition(group);

  function groupOn(node: CollectionHost): MachineHost {
    if (group === undefined) return node.group;
    if (node.groupOf !== undefined) return node.groupOf(group);
    throw collectionError("COLLECTION_UNSUPPORTED", { value: group });
  }

  async function open(node: CollectionHost, options: OpenOptions, canWrite: boolean) {
    optionsOf(OPEN, options);
    const { signal } = options;
    let host: MachineHost | undefined;
    try {
      host = groupOn(node);
      const hosted = await host.open(machine, identity, { signal });
      const collection = make({ name, hosted, canWrite, maxEntryBytes, groupId });
      try {
        if (options.mayBeOffline !== true) await collection.when.online({ signal });
      } catch (error) {
        await collection.close();
        throw error;
      }
      return collection;
    } catch (error) {
      if (error instanceof GroupError) throw collectionErrorOf(error, name);
      if (signal?.aborted) {
        throw abortError({ cause: signal.reason }, host?.unavailableReason);
      }
      throw error;
    }
  }

  return {
    name,
    groupId,
    writer: (node, options = {}) => open(node, options, true),
    reader: (node, options = {}) => open(node, options, false),
  };
}

function assertText(what: string, value: unknown): void {
  if (typeof value === "string" && value !== "") return;
  throw badDefinition(`its ${what} must be a non-empty string, not ${String(value)}`);
}

function badDefinition(wrong: string): RingletError {
  return new RingletError("BAD_COLLECTION", `the collection cannot be defined: ${wrong}`);
}

export function codecOf<In, Out>({ codec }: ValueOptions<In, Out>): Codec<Out> {
  return codec ?? msgpack<Out>();
}
