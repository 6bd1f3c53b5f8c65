// Writes a snapshot file, and reads each stream back to validate it and to check its digests before the file
// replaces an earlier one. A stream is checked while the node prepares the next.

import { setImmediate } from "node:timers/promises";
import { hasCode, RingletError } from "../../base/errors.ts";
import { Verification } from "../../digest/verification.ts";
import { checkDigests } from "../../native-snapshot/check/check-digests.ts";
import { NOTHING_TAKEN, type StreamSink } from "../../native-snapshot/snapshot.ts";
import type { Parts } from "./channel-parts.ts";
import { ExportedContents } from "./exported-contents.ts";
import { SnapshotReader, SnapshotWriter, type StreamPlace } from "./file.ts";

export class CheckedWriter {
  readonly verification = new Verification();
  readonly contents = new ExportedContents();
  /** The number of records or commands in the streams that have been checked. */
  records = 0;
  readonly #parts: Parts;
  readonly #path: string;
  readonly #writer: SnapshotWriter;
  #checks: Promise<void> = Promise.resolve();
  /** The first error of a check. It is thrown by the next call. */
  #failure: unknown;

  /** Creates the temporary file. Throws file system errors. */
  constructor(path: string, parts: Parts) {
    const { codec, cipher, settings } = parts;
    this.#parts = parts;
    this.#path = path;
    this.#writer = new SnapshotWriter(path, codec, {
      cipher,
      headerBytes: settings.get("entropyHeaderBytes"),
      bufferBytes: settings.get("entropyBufferBytes"),
    });
  }

  /** The number of streams that nodes have sent. */
  get streams(): number {
    return this.#writer.streams;
  }

  /** Appends a stream. The previous call must have finished. */
  readonly take: StreamSink["take"] = async (stream) => {
    if (this.#failure !== undefined) throw this.#failure;
    const { progress } = this.#parts;
    const report = (bytes: number) => progress.count("exporting", bytes, undefined, "bytes");
    const place = await this.#writer.append(stream, report);
    this.#checks = this.#checks
      .then(() => this.#check(place))
      .catch((error: unknown) => {
        this.#failure ??= error;
      });
    return NOTHING_TAKEN;
  };

  /** Resolves when all streams have passed. Rejects with RingletError. */
  async checked(): Promise<void> {
    await this.#checks;
    if (this.#failure !== undefined) throw this.#failure;
    if (!this.verification.hasFailed) return;
    throw this.verification.error("the snapshot does not match the node's data", this.#outcome);
  }

  get #outcome(): string {
    return `${this.#path} was not written, and an earlier file is unchanged. Export again, or export an RDB file`;
  }

  /** Gives the file its final name. checked() must have resolved. */
  finish(): void {
    this.#writer.finish();
  }

  /** Deletes the incomplete file. */
  async abandon(): Promise<void> {
    this.#failure ??= new Error("the export has ended");
    await this.#checks;
    this.#writer.abandon();
  }

  async #check(place: StreamPlace): Promise<void> {
    const { codec, cipher } = this.#parts;
    const pause = async () => {
      await setImmediate();
      if (this.#failure !== undefined) throw this.#failure;
    };
    await pause();
    const opening = cipher === undefined ? { allowPlain: true } : { cipher };
    const reader = new SnapshotReader(this.#writer.temporaryPath, codec, opening);
    try {
      const stream = reader.streamAt(place);
      const count = await checkDigests(codec, stream, this.verification, pause, this.contents);
      this.records += count;
    } catch (error) {
      if (!hasCode(error, "ENTROPY_BAD_RECORD")) throw error;
      const [finding] = error.message.split("; nothing of the stream");
      const message = `the file could not be imported, because ${finding}. ${this.#outcome}`;
      throw new RingletError("VERIFICATION_FAILED", message, { cause: error });
    } finally {
      reader.close();
    }
  }
}
