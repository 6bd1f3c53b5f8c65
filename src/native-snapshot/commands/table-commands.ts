// Produces a snapshot of a node's own table as commands, for receivers that cannot read Ringlet
// records.

import { splitFrames } from "../../store/replication/state-frames.ts";
import { inStreams, type Unit } from "../in-streams.ts";
import type { SnapshotRequest, StreamBytes, StreamSource } from "../snapshot.ts";
import { type Group, TableGroups, type TableGroupsParts } from "../table-groups.ts";
import { nextTurn } from "../turns.ts";
import { CommandUnits } from "./command-units.ts";
import type { Command } from "./read-commands.ts";
import { RecordTranslator } from "./record-commands.ts";

export class TableCommands implements StreamSource {
  readonly #parts: TableGroupsParts;

  constructor(parts: TableGroupsParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number, request: SnapshotRequest = {}): AsyncIterable<StreamBytes> {
    const units = new CommandUnits(request);
    return inStreams(this.#units(maxBytes, units), maxBytes, this.#parts.staging, units.empty);
  }

  async *#units(maxBytes: number, units: CommandUnits): AsyncGenerator<Unit> {
    const { runtime } = this.#parts;
    const { withMarks } = units;
    const groups = new TableGroups(this.#parts, {
      form: "plain",
      withDigests: withMarks,
      maxBytes,
    });
    for await (const group of groups.read()) {
      // The commands must have the same keys as the digests.
      const time = withMarks ? group.time : runtime.now();
      const translator = new RecordTranslator(() => time);
      if ("chunks" in group) {
        // Without digests, a stream can end after any key.
        for (const commands of batchesOf(group.chunks, translator, !withMarks)) {
          yield* units.commands(group.database, commands);
          if (!withMarks) units.endGroup();
        }
      } else {
        yield* units.value(group, this.#commandsOf(group, translator));
      }
      translator.end();
      if (group.digests !== undefined) yield* units.mark(group.database, group.digests);
      units.endGroup();
    }
  }

  async *#commandsOf(
    { value }: Extract<Group, { key: Uint8Array }>,
    translator: RecordTranslator,
  ): AsyncGenerator<readonly Command[]> {
    for await (const frame of value.frames()) {
      for (const { commands } of translator.translate(frame)) {
        yield commands;
        await nextTurn(this.#parts.runtime);
      }
    }
  }
}

/** Returns the commands of small keys in one batch, or in a batch for each key. */
function batchesOf(
  chunks: readonly Uint8Array[],
  translator: RecordTranslator,
  isPerKey: boolean,
): Command[][] {
  const batches: Command[][] = [];
  for (const chunk of chunks) {
    for (const frame of splitFrames(chunk)) {
      for (const { commands, continues } of translator.translate(frame)) {
        if (batches.length === 0 || (isPerKey && !continues)) batches.push([]);
        const batch = batches.at(-1)!;
        for (const command of commands) batch.push(command);
      }
    }
  }
  return batches;
}
