// Produces a snapshot of a node's own table as commands, for receivers that cannot read Ringlet
// records.

import { concat } from "../../codec/concat.ts";
import { writeRequest } from "../../codec/request-writer.ts";
import { continuesFilter } from "../../store/replication/filter-frames.ts";
import { splitFrames } from "../../store/replication/state-frames.ts";
import { inStreams, type Unit } from "../in-streams.ts";
import { inPlainBatches, type PlainRecordsParts } from "../plain-records.ts";
import type { StreamBytes, StreamSource } from "../snapshot.ts";
import { readTable, type TableSourceParts } from "../table-source.ts";
import { nextTurn } from "../turns.ts";
import { selecting } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { RecordTranslator } from "./record-commands.ts";

export class TableCommands implements StreamSource {
  readonly #parts: TableSourceParts & PlainRecordsParts;

  constructor(parts: TableSourceParts & PlainRecordsParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number): AsyncIterable<StreamBytes> {
    return inStreams(this.#units(maxBytes), maxBytes, this.#parts.staging, NOTHING);
  }

  async *#units(maxBytes: number): AsyncGenerator<Unit> {
    const translator = new RecordTranslator(() => this.#parts.runtime.now());
    const units = new CommandUnits();
    const { runtime, store } = this.#parts;
    const batches = this.#frames(maxBytes);
    for await (const frames of store.hasRingKernel
      ? inPlainBatches(batches, this.#parts)
      : batches) {
      for (const frame of frames) {
        if (continuesFilter(frame)) await nextTurn(runtime);
        for (const record of translator.translate(frame)) {
          yield* units.of(record.database, record);
          if (record.continues) await nextTurn(runtime);
        }
      }
    }
    translator.end();
  }

  async *#frames(maxBytes: number): AsyncGenerator<readonly Uint8Array[]> {
    for await (const part of readTable(this.#parts, maxBytes)) yield splitFrames(part);
  }
}

/** Encodes commands as stream units, so that every stream starts with a SELECT. */
export class CommandUnits {
  #database = -1;
  #start: Uint8Array = NOTHING;

  *of(
    database: number,
    { commands, continues }: { readonly commands: readonly Command[]; readonly continues: boolean },
  ): Generator<Unit> {
    const bytes = concat(commands.map((command) => writeRequest(command)));
    if (database !== this.#database) {
      const isFirst = this.#database === -1;
      this.#database = database;
      this.#start = writeRequest(selecting(database));
      // The first unit needs no separate SELECT, because a new stream starts with one.
      if (!isFirst) yield { bytes: this.#start, start: NOTHING };
    }
    yield { bytes, start: this.#start, continues };
  }
}

const NOTHING = new Uint8Array(0);
