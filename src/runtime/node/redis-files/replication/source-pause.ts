// Pauses writes on the source during a cut-over.

import type { Codec } from "../../../../codec/codec.ts";
import { SourceError } from "./errors.ts";
import { type Source, SourceConnection } from "./source-connection.ts";

/** The pause is short and renewed, so that the source recovers if this process is killed. */
const LEASE_MS = 30_000;
/** After the cut-over, a client that still writes to the source must block rather than succeed. */
export const FINAL_PAUSE_HOURS = 24;

export class SourcePause {
  readonly #connection: SourceConnection;
  readonly #at: string;

  private constructor(connection: SourceConnection, at: string) {
    this.#connection = connection;
    this.#at = at;
  }

  /** Connects to the source. Like all methods except cancel(), rejects with SourceError. */
  static async open(source: Source, codec: Codec): Promise<SourcePause> {
    return new SourcePause(await SourceConnection.open(source, codec), source.at);
  }

  /** Starts or extends the pause. Resolves to the offset that includes all writes. */
  async hold(ms = LEASE_MS): Promise<number> {
    // The pause would not stop the clients of a replica's primary.
    if ((await this.#connection.info("replication")).get("role") !== "master") {
      throw new SourceError(
        "MIGRATION_SOURCE_REFUSED",
        `the source at ${this.#at} is a replica, so pausing it would not stop the writes`,
      );
    }
    await this.#connection.ask("CLIENT", "PAUSE", String(ms), "WRITE");
    return Number((await this.#connection.info("replication")).get("master_repl_offset"));
  }

  /** Ends the pause if the source can be reached, and closes the connection. */
  async cancel(): Promise<void> {
    await this.#connection.ask("CLIENT", "UNPAUSE").catch(() => {});
    this.close();
  }

  close(): void {
    this.#connection.close();
  }
}
