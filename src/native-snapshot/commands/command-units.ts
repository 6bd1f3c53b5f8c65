// Encodes commands and marks as the units of streams, so that every stream starts with a SELECT.

import { concat } from "../../codec/concat.ts";
import { writeRequest } from "../../codec/request-writer.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { Unit } from "../in-streams.ts";
import { type Mark, salvageMarks } from "../marks.ts";
import type { SnapshotRequest } from "../snapshot.ts";
import { annotationOf } from "./annotations.ts";
import { selecting } from "./command-words.ts";
import type { Command } from "./read-commands.ts";

/** All units up to the next call of endGroup() stay in one stream. */
export class CommandUnits {
  readonly withMarks: boolean;
  /** The content of a stream without commands. */
  readonly empty: Uint8Array;
  readonly #writer = new RespWriter();
  #database = -1;
  #start: Uint8Array;
  #continues = false;

  constructor(request: SnapshotRequest) {
    this.withMarks = request.withMarks === true || request.isSalvage === true;
    this.empty = concat(salvageMarks(request).map(annotationOf));
    this.#start = this.empty;
  }

  commands(database: number, commands: readonly Command[]): Generator<Unit> {
    const writer = this.#writer;
    writer.clear();
    for (const command of commands) {
      writer.array(command.length);
      for (const word of command) writer.bulk(word);
    }
    return this.#of(database, writer.view().slice());
  }

  *mark(database: number, mark: Mark): Generator<Unit> {
    if (this.withMarks) yield* this.#of(database, annotationOf(mark));
  }

  /** Encodes a value that takes many commands, between its first and its last mark. */
  async *value(
    { database, key, time }: { database: number; key: Uint8Array; time: number },
    batches: AsyncIterable<readonly Command[]> | Iterable<readonly Command[]>,
  ): AsyncGenerator<Unit> {
    yield* this.mark(database, { type: "first", database, key, time });
    let parts = 0;
    for await (const commands of batches) {
      parts += commands.length;
      yield* this.commands(database, commands);
    }
    yield* this.mark(database, { type: "last", database, key, parts });
  }

  endGroup(): void {
    this.#continues = false;
  }

  *#of(database: number, bytes: Uint8Array): Generator<Unit> {
    if (database !== this.#database) {
      const select = writeRequest(selecting(database));
      // The first unit needs no separate SELECT, because a new stream starts with one.
      if (this.#database !== -1) yield { bytes: select, start: this.empty };
      this.#database = database;
      this.#start = concat([this.empty, select]);
    }
    yield { bytes, start: this.#start, continues: this.#continues };
    this.#continues = true;
  }
}
