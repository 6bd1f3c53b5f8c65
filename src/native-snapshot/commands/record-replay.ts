// Applies record snapshots on a node with a Redis backend. The backend has no stamps, so each key
// in the snapshot overwrites the local key. Keys that were deleted on the sender are not deleted
// here.

import type { StreamBytes, StreamSink, TakenStream } from "../snapshot.ts";
import { checkRecord, readFrames } from "../snapshot-body.ts";
import { nextTurn } from "../turns.ts";
import { KnownCommands } from "./command-facts.ts";
import { type CommandReplayParts, checkDatabases, runAll } from "./command-replay.ts";
import { CommandRunner } from "./command-runner.ts";
import { selecting } from "./command-words.ts";
import { RecordTranslator } from "./record-commands.ts";
import { type Releaser, releaser } from "./released-entries.ts";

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
    const { connect, runtime, now, ask, unsupported } = this.#parts;
    const databases = new Set<number>();
    let records = 0;
    const translator = new RecordTranslator(now);
    for await (const frames of readFrames(stream)) {
      for (const frame of frames) {
        checkRecord(frame);
        const [translated] = translator.translate(frame);
        if (translated === undefined) continue;
        databases.add(translated.database);
        if (!translated.continues) records++;
      }
      await nextTurn(runtime);
    }
    translator.end();
    const runner = new CommandRunner(connect());
    try {
      await checkDatabases(runner, databases);
      const known = new KnownCommands(ask ?? ((command) => runner.ask(command)));
      const batches = sendTranslated(stream, runner, await releaser(known, unsupported), now);
      return await runAll(runner, batches, records, this.#parts);
    } finally {
      runner.close();
    }
  }
}

/** Sends batches for runAll(). */
async function* sendTranslated(
  stream: StreamBytes,
  runner: CommandRunner,
  release: Releaser,
  now: () => number,
): AsyncGenerator<number> {
  const translator = new RecordTranslator(now);
  let selected = 0;
  for await (const frames of readFrames(stream)) {
    let records = 0;
    for (const frame of frames) {
      let isFirst = true;
      for (const { database, commands, continues } of translator.translate(frame)) {
        if (database !== selected) runner.send(selecting(database));
        selected = database;
        for (const command of commands) runner.send(release(command, database));
        if (!continues) records++;
        if (!isFirst) yield 0;
        isFirst = false;
      }
    }
    yield records;
  }
}
