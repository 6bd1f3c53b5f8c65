// Applies record snapshots on a node with a Redis backend. The backend has no stamps, so each key
// in the snapshot overwrites the local key. Keys that were deleted on the sender are not deleted
// here.

import type { StreamBytes, StreamSink, TakenStream } from "../snapshot.ts";
import { checkRecord, readFrames } from "../snapshot-body.ts";
import { nextTurn } from "../turns.ts";
import {
  type CommandBatch,
  type CommandReplayParts,
  checkDatabases,
  runAll,
} from "./command-replay.ts";
import { CommandRunner } from "./command-runner.ts";
import { selecting } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { RecordTranslator } from "./record-commands.ts";

export interface RecordReplayParts extends CommandReplayParts {
  /** Returns the time in ms since the epoch. */
  readonly now: () => number;
}

export class RecordReplay implements StreamSink {
  readonly #parts: RecordReplayParts;

  constructor(parts: RecordReplayParts) {
    this.#parts = parts;
  }

  async take(stream: StreamBytes): Promise<TakenStream> {
    const { connect, runtime, now } = this.#parts;
    const databases = new Set<number>();
    let records = 0;
    const translator = new RecordTranslator(now);
    for await (const frames of readFrames(stream)) {
      for (const frame of frames) {
        checkRecord(frame);
        const [translated] = translator.translate(frame);
        if (translated === undefined) continue;
        databases.add(translated.database);
        records++;
      }
      await nextTurn(runtime);
    }
    translator.end();
    const runner = new CommandRunner(connect());
    try {
      await checkDatabases(runner, databases);
      return await runAll(runner, translated(stream, now), records, this.#parts);
    } finally {
      runner.close();
    }
  }
}

async function* translated(stream: StreamBytes, now: () => number): AsyncGenerator<CommandBatch> {
  const translator = new RecordTranslator(now);
  let selected = 0;
  for await (const frames of readFrames(stream)) {
    const all: Command[] = [];
    let records = 0;
    for (const frame of frames) {
      let isFirst = true;
      for (const { database, commands } of translator.translate(frame)) {
        if (database !== selected) all.push(selecting(database));
        selected = database;
        all.push(...commands);
        if (isFirst) records++;
        else yield { commands: all.splice(0), records: 0 };
        isFirst = false;
      }
    }
    yield { commands: all, records };
  }
}
