/** A collection by its name, and how a node opens it. */
import { RingletError } from "../base/errors.ts";
import { readOptions } from "../base/options/options.ts";
import { type GroupChoice, GroupDefinition } from "../group/definition.ts";
import { GroupError } from "../group/error.ts";
import type { MachineHost, WaitOptions } from "../group/hosted.ts";
import type { MachineKind } from "../group/machine.ts";
import { DEFINITION, MAP_DEFINITION, OPEN, optionsOf } from "./call-options.ts";
import type { Codec } from "./codec/codec.ts";
import { msgpack } from "./codec/msgpack.ts";
import type { Collection, CollectionMachine, Opened } from "./collection.ts";
import { AbortError, collectionErrorOf, UnsupportedError } from "./collection-error.ts";
import type { FrontName } from "./front.ts";
import type { StandardSchema } from "./standard-schema.ts";

/** What collections need of a node: the group that holds them. */
export interface CollectionHost {
  readonly group: MachineHost;
  /** Any other group. */
  groupOf?(choice: GroupChoice): MachineHost;
}

export interface CollectionOptions {
  /** All who open a collection of that name on one group share it. */
  readonly name: string;
  /** What its values are, in a name of yours with a version: "config@1". Who opens it with another type is refused. */
  readonly type: string;
  /**
   * The group that agrees on it: a name, or a name with members and settings, the same wherever the collection is opened. Each group has a
   * log and elections of its own. Default: the group that all collections share which name none.
   */
  readonly group?: GroupChoice | undefined;
  /** Longest change in bytes, DEFAULT_MAX_ENTRY_BYTES if not given; groups have a limit of their own. */
  readonly maxEntryBytes?: number | undefined;
}

export const DEFAULT_MAX_ENTRY_BYTES = 1024 * 1024;

export interface ValueOptions<In, Out> {
  /** How values become bytes. Default: msgpack(). */
  readonly codec?: Codec<Out> | undefined;
  /** Judges what is written, on the node that writes it. */
  readonly schema?: StandardSchema<In, Out> | undefined;
  /** Has the schema judge what is read, too; it must answer at once. Default: false. */
  readonly strict?: boolean | undefined;
}

/** Of the same options, with the types of a schema. */
export interface WithSchema<S extends StandardSchema> {
  readonly schema: S;
  readonly codec?: Codec<OutputOf<S>> | undefined;
  readonly strict?: boolean | undefined;
}

export type InputOf<S extends StandardSchema> = NonNullable<S["~standard"]["types"]>["input"];
export type OutputOf<S extends StandardSchema> = NonNullable<S["~standard"]["types"]>["output"];

export interface OpenOptions extends WaitOptions {
  /** Whether to return before the group has a leader, if this node has the collection already. Default: false. */
  readonly mayBeOffline?: boolean | undefined;
}

/**
 * `writer` and `reader` resolve when the collection is here and online. They reject with TypeMismatchError, OfflineError, ClosedError,
 * AbortError.
 */
export interface Definition<Writer extends Reader, Reader> {
  readonly name: string;
  /** Names the group that agrees on it: the same wherever the group has the same name, members and settings. */
  readonly groupId: string;
  writer(node: CollectionHost, options?: OpenOptions): Promise<Writer>;
  /** The same collection without what changes it. */
  reader(node: CollectionHost, options?: OpenOptions): Promise<Reader>;
}

/** What a kind of collection adds to its options. */
export interface Front<M extends CollectionMachine, Writer> {
  /** Collections of one name and different fronts are different ones. */
  readonly front: FrontName;
  readonly machine: MachineKind<M>;
  /** Ids of codecs, and whatever else has to agree. */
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
    throw badDefinition(`maxEntryBytes must be a number of bytes from 1 on, not ${maxEntryBytes}`);
  }
  const identity = { name, type: [front, type, ...codecs].join(" ") };
  const { id: groupId } = new GroupDefinition(group);

  function groupOn(node: CollectionHost): MachineHost {
    if (group === undefined) return node.group;
    if (node.groupOf !== undefined) return node.groupOf(group);
    throw new UnsupportedError({ value: group });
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
        throw new AbortError("none", { cause: signal.reason }, host?.unavailableReason);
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
  throw badDefinition(`its ${what} must be a text that is not empty, not ${String(value)}`);
}

function badDefinition(wrong: string): RingletError {
  return new RingletError("BAD_COLLECTION", `the collection cannot be defined: ${wrong}`);
}

export function codecOf<In, Out>({ codec }: ValueOptions<In, Out>): Codec<Out> {
  return codec ?? msgpack<Out>();
}
