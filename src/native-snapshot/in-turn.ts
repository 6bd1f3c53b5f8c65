// Serializes the application of incoming snapshot streams.

import type { StreamBytes, StreamSink, TakenStream } from "./snapshot.ts";

/**
 * Applies streams one at a time, across all wrapped sinks. Otherwise the commands of two streams
 * for the same key could interleave and duplicate its elements.
 */
export class InTurn {
  #last: Promise<unknown> = Promise.resolve();

  /** Wraps a sink so that it receives a stream only after all earlier streams have finished. */
  sink(sink: StreamSink): StreamSink {
    return {
      take: (stream: StreamBytes, from: string): Promise<TakenStream> => {
        const taken = this.#last.then(() => sink.take(stream, from));
        this.#last = taken.catch(() => {});
        return taken;
      },
    };
  }
}
