// Combines the snapshot sinks of a node whose databases are in several stores.

import {
  addTaken,
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSink,
  type TakenStream,
} from "./snapshot.ts";

/** Passes each stream to every sink. Each sink applies the records of its own databases. */
export const joinedSinks = (sinks: () => readonly StreamSink[]): StreamSink => ({
  async take(stream: StreamBytes, from: string): Promise<TakenStream> {
    let all = NOTHING_TAKEN;
    for (const sink of sinks()) all = addTaken(all, await sink.take(stream, from));
    return all;
  },
});
