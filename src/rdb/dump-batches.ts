// MDUMP, MEXPORT and DUMPPART for servers, which have rdb.wasm. The replies of the first two equal those
// of dumpValues() in dump-value.ts, except that they also leave values of many bytes to DUMPPART.

import { RingletError } from "../base/errors.ts";
import { ENCODED_AT } from "../base/layouts/rdb.ts";
import { OMITTED } from "../commands/generic/mdump.ts";
import type { Call } from "../store/command.ts";
import type { Entry } from "../store/database.ts";
import { Elements } from "../store/elements.ts";
import type { ValueFormat } from "../store/value-format.ts";
import { FULL_REPLY_BYTES, FULL_REPLY_ELEMENTS, itemOf, needsParts } from "./dump-value.ts";
import { RdbOutput } from "./rdb-output.ts";
import { ValueBatch } from "./value-batch.ts";
import { type PartsRuntime, ValueParts } from "./value-parts.ts";

/** Returns a format that has DUMPPART, and uses rdb.wasm, which `load` returns on first use. */
export function withBatches(
  format: ValueFormat,
  load: () => WebAssembly.Module,
  runtime: PartsRuntime,
  admits: (bytes: number) => boolean = () => true,
): ValueFormat {
  let batch: ValueBatch | undefined;
  let parts: ValueParts | undefined;
  let isTried = false;
  const loadBatch = () => {
    try {
      if (!isTried) batch = new ValueBatch(load());
    } catch (error) {
      // A member that has no memory for the module must still give the same reply as the others.
      if (!(error instanceof RingletError)) throw error;
    }
    isTried = true;
    return batch;
  };
  return {
    ...format,
    dumpSeveral(call, hasDigests = false) {
      const loaded = loadBatch();
      if (loaded === undefined) format.dumpSeveral(call, hasDigests);
      else new BatchedReply(call, loaded, hasDigests).write();
    },
    cursorBytes: () => parts?.bytes ?? 0,
    dumpPart(call) {
      parts ??= new ValueParts(runtime, admits);
      parts.run(call, loadBatch());
    },
  };
}

class BatchedReply {
  readonly #call: Call;
  readonly #batch: ValueBatch;
  readonly #hasDigests: boolean;
  readonly #output = new RdbOutput();
  /** The length of the items that have been written. */
  #bytes = 0;
  /** The number of keys and their elements, including those in the batch. */
  #elements = 0;

  constructor(call: Call, batch: ValueBatch, hasDigests: boolean) {
    this.#call = call;
    this.#batch = batch;
    this.#hasDigests = hasDigests;
  }

  write(): void {
    const { args, reply, store } = this.#call;
    reply.array(args.length - 1);
    this.#batch.open(store, this.#hasDigests);
    try {
      for (let index = 1; index < args.length; index++) this.#add(index);
      this.#writeBatch();
    } finally {
      this.#batch.close();
    }
  }

  /** Gathers or writes the item for the key in argument `index`. */
  #add(index: number): void {
    const call = this.#call;
    const batch = this.#batch;
    // Near the limit of the reply, the exact length of the gathered values is needed.
    if (batch.isFull || this.#isFull(2 * batch.bytes)) this.#writeBatch();
    if (this.#isFull(0)) {
      call.reply.integer(OMITTED.replyIsFull);
      return;
    }
    const entry = call.database.find(call.key(index));
    const size = entry === 0 ? -1 : batch.add(call.database, entry);
    if (size >= 0) {
      this.#elements += size + 1;
      return;
    }
    this.#writeBatch();
    if (entry === 0) call.reply.null();
    else this.#writeInHost(index, entry);
  }

  #isFull(moreBytes: number): boolean {
    return this.#bytes + moreBytes >= FULL_REPLY_BYTES || this.#elements >= FULL_REPLY_ELEMENTS;
  }

  #writeBatch(): void {
    if (this.#batch.bytes === 0) return;
    const { bytes, index } = this.#batch.takeDumps();
    for (let at = 0, start = 0; at < index.byteLength; at += ENCODED_AT.next) {
      const end = index.getUint32(at + ENCODED_AT.end, true);
      this.#call.reply.bulk(bytes.subarray(start, end));
      start = end;
    }
    this.#bytes += bytes.length;
  }

  #writeInHost(index: number, entry: Entry): void {
    const call = this.#call;
    const { database, reply, store } = call;
    const elements = new Elements(store, database.index, call.key(index));
    if (needsParts(database, entry, elements)) {
      reply.integer(OMITTED.needsDump);
      return;
    }
    reply.bulk(itemOf(call, index, entry, this.#output, this.#hasDigests));
    this.#bytes += this.#output.size;
    this.#elements += elements.size + 1;
  }
}
