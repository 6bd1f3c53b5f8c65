// The replica's side of Redis's replication protocol. The link receives a snapshot and the command
// stream that follows it. After a lost connection it asks for the rest of the stream (a partial
// resynchronization), so its reader sees each byte exactly once.

import { closeSync, openSync, writeFileSync } from "node:fs";
import { SourceError } from "../../backup/migration-errors.ts";
import type { Progress } from "../../backup/progress.ts";
import { type RdbFile, temporaryFile } from "../../backup/rdb/rdb-file.ts";
import type { Codec } from "../../codec/codec.ts";
import { clearInterval, performance, setInterval, sleep } from "../../runtime/node/real-time.ts";
import { Backlog } from "./backlog.ts";
import { type Source, SourceConnection } from "./source-connection.ts";

/** The result of one full synchronization. */
export interface Copy {
  readonly snapshot: RdbFile;
  /** The command stream after the snapshot. */
  readonly backlog: Backlog;
  /** The source's replication ID. It changes if the source is promoted. */
  id: string;
  /** The replication offset of the last byte that has been received. */
  received: number;
  /** The offset up to which the target has applied the stream, once it has the snapshot. */
  applied: number | undefined;
}

export interface LinkParts {
  readonly source: Source;
  readonly codec: Codec;
  readonly progress: Progress;
  /** The port that the source shows for this replica, or 0. */
  readonly port: number;
  /** If false, the link fails unless the source accepts its first attempt. */
  readonly retriesFirstAttempt: boolean;
  /** Called when bytes or a copy have arrived, or the link has failed. */
  readonly changed: () => void;
  /** Counts received bytes of snapshots and of the stream. */
  readonly countBytes?: (bytes: number) => void;
}

const ACK_MS = 1000;
/** The pause before reconnecting doubles from the first value to the second. */
const FIRST_PAUSE_MS = 50;
const MAX_PAUSE_MS = 1000;
/** The length of the random string that ends a diskless transfer. */
const MARK_BYTES = 40;

export class SourceLink {
  state: "connecting" | "receiving" | "up" = "connecting";
  /** The error that has ended the link. */
  failure: unknown;
  /** Why the last attempt failed. Undefined once the source has accepted another one. */
  lastError: string | undefined;
  /** The times at which data last arrived and the link went down, from performance.now(). */
  heardAt = 0;
  downAt = performance.now();
  /** The bytes of the newest snapshot that have arrived, and its size if the source has sent that. */
  transfer = { done: 0, total: 0 };
  readonly #parts: LinkParts;
  /** The copy whose stream the link continues. */
  #current: Copy | undefined;
  /** Whether takeCopy() has returned the current copy. */
  #isTaken = false;
  #connection: SourceConnection | undefined;
  /** Gives up the connection that is being opened. */
  #abandon: (() => void) | undefined;
  /** True if this side has closed the connection in order to open another. */
  #isReconnecting = false;
  #wasAccepted = false;
  #isClosed = false;

  constructor(parts: LinkParts) {
    this.#parts = parts;
    this.#run().catch((error: unknown) => {
      this.failure = error;
      parts.changed();
    });
  }

  /** True if a snapshot has arrived that replaces all earlier data. */
  get hasNewCopy(): boolean {
    return this.#current !== undefined && !this.#isTaken;
  }

  /** Returns the new copy. The caller closes its snapshot and clears its backlog. */
  takeCopy(): Copy {
    this.#isTaken = true;
    return this.#current!;
  }

  /** Requests a new snapshot, unless one is already on its way. */
  startOver(): void {
    if (this.#current === undefined || !this.#isTaken) return;
    this.#current = undefined;
    this.#isReconnecting = true;
    this.#connection?.close();
  }

  /** Connects again, because the source has a new address. The stream continues if it can. */
  redirect(): void {
    this.#isReconnecting = true;
    this.lastError = undefined;
    this.#abandon?.();
    this.#disconnect();
  }

  /** Reports the applied offset, which the source uses for WAIT and INFO. */
  acknowledge(): void {
    if (this.state !== "up") return;
    this.#connection?.send("REPLCONF", "ACK", String(this.#current?.applied ?? 0));
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
    this.#forget();
  }

  #disconnect(): void {
    this.#connection?.close();
    if (this.state === "up") this.downAt = performance.now();
    this.state = "connecting";
  }

  #forget(): void {
    if (this.hasNewCopy) {
      this.#current!.snapshot.close();
      this.#current!.backlog.clear();
    }
    this.#current = undefined;
  }

  async #run(): Promise<void> {
    const { progress, retriesFirstAttempt } = this.#parts;
    let pauseMs = FIRST_PAUSE_MS;
    let reported = "";
    while (!this.#isClosed) {
      const acks = setInterval(() => this.acknowledge(), ACK_MS);
      this.#isReconnecting = false;
      try {
        await this.#follow();
      } catch (error) {
        if (this.#isClosed) return;
        if (this.#isReconnecting) {
          [pauseMs, reported] = [FIRST_PAUSE_MS, ""];
          continue;
        }
        if (!(error instanceof SourceError && (this.#wasAccepted || retriesFirstAttempt)))
          throw error;
        if (this.state === "up") [pauseMs, reported] = [FIRST_PAUSE_MS, ""];
        if (error.message !== reported) progress.note(`${error.message}. Trying again`);
        reported = error.message;
        this.lastError = error.message;
      } finally {
        clearInterval(acks);
        this.#disconnect();
      }
      await sleep(pauseMs, undefined, { ref: false });
      pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS);
    }
  }

  /** Follows the source over one connection, until that is lost. */
  async #follow(): Promise<void> {
    const { port, changed } = this.#parts;
    const connection = await this.#open();
    this.#connection = connection;
    if (this.#isClosed) return;
    await connection.ask(
      "REPLCONF",
      "listening-port",
      String(port),
      "capa",
      "eof",
      "capa",
      "psync2",
    );
    // Valkey 9 sends its newest RDB format only to replicas that declare a version. Redis does not
    // know this option, so the reply does not matter.
    connection.send("REPLCONF", "version", "9.1.0");
    await connection.line();
    const copy = await this.#synchronize(connection);
    this.state = "up";
    // After a diskless transfer, the source starts the stream when it gets an acknowledgement.
    this.acknowledge();
    while (this.#current === copy) {
      this.heardAt = performance.now();
      changed();
      const bytes = await connection.chunk();
      if (this.#current !== copy) return;
      copy.backlog.push(bytes);
      copy.received += bytes.length;
      this.#parts.countBytes?.(bytes.length);
    }
  }

  /** Opens a connection. A server that does not answer must not delay a redirection. */
  #open(): Promise<SourceConnection> {
    const opening = SourceConnection.open(this.#parts.source, this.#parts.codec);
    return new Promise((resolve, reject) => {
      opening.then(resolve, reject);
      this.#abandon = () => {
        opening.then((connection) => connection.close()).catch(() => {});
        reject(new Error("the source has a new address"));
      };
    });
  }

  async #synchronize(connection: SourceConnection): Promise<Copy> {
    const { progress } = this.#parts;
    const known = this.#current;
    const position = known === undefined ? ["?", "-1"] : [known.id, String(known.received + 1)];
    const reply = await connection.ask("PSYNC", ...position);
    this.lastError = undefined;
    const [, kind, id, offset] =
      /^(CONTINUE|FULLRESYNC)(?: (\w{40}))?(?: (\d+))?/.exec(reply) ?? [];
    if (kind === "CONTINUE" && known !== undefined) {
      known.id = id ?? known.id;
      progress.note(`reconnected to the source, and resumed at offset ${known.received}`);
      return known;
    }
    if (id === undefined || offset === undefined) throw connection.unexpected();
    if (known !== undefined) {
      progress.note("the source no longer has the missed commands, so all data is copied again");
    }
    this.#wasAccepted = true;
    this.#forget();
    this.state = "receiving";
    const count = (done: number, total?: number) => {
      this.#parts.countBytes?.(done - this.transfer.done);
      this.transfer = { done, total: total ?? 0 };
      this.heardAt = performance.now();
      progress.count("receiving the snapshot", done, total, "bytes");
    };
    this.transfer = { done: 0, total: 0 };
    this.heardAt = performance.now();
    const snapshot = await temporaryFile((path) => receiveSnapshot(connection, path, count));
    const copy = {
      snapshot,
      backlog: new Backlog(),
      id,
      received: Number(offset),
      applied: undefined,
    };
    this.#current = copy;
    this.#isTaken = false;
    if (this.#isClosed) this.#forget();
    return copy;
  }
}

/**
 * Writes a snapshot to a file. A transfer from the source's disk starts with its length. A diskless
 * transfer starts and ends with the same random mark, and nothing follows until it is acknowledged.
 */
async function receiveSnapshot(
  connection: SourceConnection,
  path: string,
  count: (doneBytes: number, totalBytes: number | undefined) => void,
): Promise<void> {
  const [, length, mark] = /^\$(?:(\d+)|EOF:(.{40}))$/.exec(await connection.line()) ?? [];
  if (length === undefined && mark === undefined) throw connection.unexpected();
  const total = length === undefined ? undefined : Number(length);
  const file = openSync(path, "w", 0o600);
  try {
    let done = 0;
    let tail = "";
    while (total === undefined ? tail !== mark : done < total) {
      const chunk = await connection.chunk();
      const bytes = total === undefined ? chunk : chunk.subarray(0, total - done);
      connection.unread(chunk.subarray(bytes.length));
      writeFileSync(file, bytes);
      done += bytes.length;
      tail = (tail + bytes.subarray(-MARK_BYTES).toString("latin1")).slice(-MARK_BYTES);
      count(done, total);
    }
  } finally {
    closeSync(file);
  }
}
