// DUMP: serializes a value in the RDB format. Each type uses its simplest encoding, which all Redis
// releases read. A large collection is serialized in steps, as it was when the command started.

import type { Call } from "../commands/command.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import type { Database, Entry } from "../database.ts";
import { type Element, Elements, OpenElements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { KIND } from "../kernel/kernel-types.ts";
import { HeldElements } from "../slices/held-elements.ts";
import type { LongReply, LongWork, Steps } from "../slices/steps.ts";
import { moduleFormatOf, writeModuleValue } from "./module-values.ts";
import { sealPayload } from "./payload.ts";
import { RdbOutput } from "./rdb-output.ts";
import { OLDEST_VERSION, TYPE, versionOf } from "./value-types.ts";
import { writeStream } from "./write-stream.ts";

/**
 * The maximum size of a collection that is serialized in one step, and (next constant) the number
 * of elements per step for larger ones.
 */
const FEW_ELEMENTS = 1000;
const STEP_ELEMENTS = 250;

const TYPES: Readonly<Record<number, number>> = {
  [KIND.hash]: TYPE.hash,
  [KIND.set]: TYPE.set,
  [KIND.zset]: TYPE.zset,
  [KIND.list]: TYPE.list,
};

/** Runs DUMP. `streamType` is the encoding of streams. Redis 7.0 and later read the default. */
export function dumpValue(call: Call, streamType: number = TYPE.stream2): void {
  const { database, reply, store } = call;
  const entry = database.find(call.key(1));
  if (entry === 0) {
    reply.null();
    return;
  }
  const output = new RdbOutput();
  const { kind } = database.valueType(entry);
  const module = moduleFormatOf(kind);
  if (kind === KIND.string) {
    output.u8(TYPE.string).string(database.value(entry));
  } else if (module !== undefined) {
    const elements = new Elements(store, database.index, call.key(1));
    writeModuleValue(output.u8(TYPE.module), module, elements.read(0, elements.size));
  } else if (kind === KIND.stream) {
    writeStream(output.u8(streamType), streamType, StreamValue.at(call, 1)!);
    reply.bulk(sealPayload(output, versionOf(streamType)));
    return;
  } else {
    const elements = new Elements(store, database.index, call.key(1));
    const type = typeOf(database, entry, elements.kind);
    const held = elements.size > FEW_ELEMENTS ? HeldElements.hold(store) : undefined;
    if (held !== undefined) {
      call.goOn(new LongDump(store, held, type, elements.kind, call.args.bytes(1), database.index));
      return;
    }
    output.u8(type).length(elements.size);
    writeElements(store, output, type, elements.read(0, elements.size));
    reply.bulk(sealPayload(output, versionOf(type)));
    return;
  }
  reply.bulk(sealPayload(output, OLDEST_VERSION));
}

const typeOf = (database: Database, entry: Entry, kind: number): number =>
  database.hasExpiringFields(entry) ? TYPE.hashExpiring : TYPES[kind]!;

/** Writes elements of the collection that is open in the kernel. */
function writeElements(
  store: EmbeddedStore,
  output: RdbOutput,
  type: number,
  elements: readonly Element[],
): void {
  for (const { name, value } of elements) {
    output.string(name);
    if (type === TYPE.zset) output.raw(value);
    if (type !== TYPE.hash && type !== TYPE.hashExpiring) continue;
    output.string(value);
    if (type === TYPE.hash) continue;
    const { pointer, length } = store.place(name);
    output.u64(BigInt(store.types.fieldExpiry(pointer, length) || -1));
  }
}

class LongDump implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #held: HeldElements;
  readonly #type: number;
  readonly #kind: number;
  readonly #key: Uint8Array;
  readonly #database: number;
  #output = new RdbOutput();

  constructor(
    store: EmbeddedStore,
    held: HeldElements,
    type: number,
    kind: number,
    key: Uint8Array,
    database: number,
  ) {
    this.#store = store;
    this.#held = held;
    this.#type = type;
    this.#kind = kind;
    this.#key = key;
    this.#database = database;
  }

  get heldBytes(): number {
    return this.#output.size;
  }

  *steps(reply: LongReply): Steps {
    const { size } = this.#held;
    try {
      this.#output.u8(this.#type).length(size);
      for (let done = 0; done < size; done += STEP_ELEMENTS) {
        if (!this.#held.open()) {
          this.#dumpAnew(reply);
          return;
        }
        const elements = new OpenElements(this.#store, this.#kind, size);
        writeElements(
          this.#store,
          this.#output,
          this.#type,
          elements.read(done, Math.min(STEP_ELEMENTS, size - done)),
        );
        yield;
      }
    } finally {
      this.#held.release();
    }
    reply.bulk(sealPayload(this.#output, versionOf(this.#type)));
  }

  /** Serializes the current value in one step. Used if the kernel had to free the held elements. */
  #dumpAnew(reply: LongReply): void {
    this.#output = new RdbOutput();
    const database = this.#store.databases[this.#database]!;
    const entry = database.peek(this.#store.place(this.#key));
    const elements = new Elements(this.#store, this.#database, this.#store.place(this.#key));
    if (TYPES[elements.kind] === undefined) {
      reply.null();
      return;
    }
    const type = typeOf(database, entry, elements.kind);
    this.#output.u8(type).length(elements.size);
    writeElements(this.#store, this.#output, type, elements.read(0, elements.size));
    reply.bulk(sealPayload(this.#output, versionOf(type)));
  }
}
