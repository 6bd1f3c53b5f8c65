// Validates the streams of a file, and notes what an import must know before it sends them.

import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Codec } from "../../codec/codec.ts";
import { decodeFloor, decodeWrite, type FloorFrame, FRAME } from "../../link/frame.ts";
import { kindOf } from "../../native-snapshot/any-snapshot.ts";
import {
  type Command,
  nameOf,
  readMarkedCommands,
  selected,
} from "../../native-snapshot/commands/read-commands.ts";
import { decodeMark, isMark, type Mark } from "../../native-snapshot/marks.ts";
import { beginningOf, type StreamBytes } from "../../native-snapshot/snapshot.ts";
import {
  checkingRecords,
  hasMarks,
  hasMergeStates,
  readMarkedFrames,
} from "../../native-snapshot/snapshot-body.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import type { FaultyKeys } from "./faulty-keys.ts";
import { RecordValidator } from "./record-validator.ts";

/** The commands that delete or displace keys without naming them. */
export const FLUSH_COMMANDS: ReadonlySet<string> = new Set(["flushall", "flushdb", "swapdb"]);
/** A command deletes keys whatever their stamps are. */
const ANY_STAMP = 2n ** 64n - 1n;

export class FileSurvey {
  readonly faults: FaultyKeys;
  readonly #codec: Codec;
  readonly #validator = new RecordValidator();
  /** The newest flush of each database. */
  readonly floors = new Map<number, FloorFrame>();
  hasFlushCommands = false;
  hasRecords = false;
  hasMarks = false;
  /** False also for the commands of a backend, which have marks. */
  hasDigests = false;
  /** The number of keys with a digest, once they have been compared with it. */
  digests = 0;
  /** The reason, if the file was salvaged from a member that may have lacked data. */
  incomplete: string | undefined;

  constructor(codec: Codec, faults: FaultyKeys) {
    this.faults = faults;
    this.#codec = codec;
  }

  /** Throws EntropyError ENTROPY_NOT_A_SNAPSHOT or ENTROPY_BAD_RECORD. */
  async read(stream: StreamBytes): Promise<void> {
    const head = await beginningOf(stream);
    if (kindOf(head) === "commands") return this.#readCommands(stream);
    const [isMarked, anyState] = [hasMarks(head), await hasMergeStates(stream)];
    this.hasRecords = true;
    this.hasMarks ||= isMarked;
    for await (const frames of readMarkedFrames(stream, this.faults.partCheck())) {
      for (const frame of frames) {
        if (isMarked && isMark(frame)) this.#noteMark(decodeMark(frame));
        else checkingRecords(() => this.#checkRecord(frame, anyState));
        if (frame[FRAME_AT.type] === FRAME.floor) this.#noteFloor(decodeFloor(frame));
      }
    }
  }

  #checkRecord(frame: Uint8Array, anyState: boolean): void {
    try {
      if (this.#validator.check(frame, anyState)) this.faults.addRepaired(decodeWrite(frame));
    } catch (error) {
      this.faults.skip(error);
    }
  }

  async #readCommands(stream: StreamBytes): Promise<void> {
    let database = 0;
    for await (const items of readMarkedCommands(this.#codec, stream, this.faults.partCheck())) {
      for (const item of items) {
        if ("type" in item) this.#noteMark(item);
        // The names of interest have 6 to 8 letters.
        else if (item[0]!.length >= 6 && item[0]!.length <= 8) {
          if (nameOf(item) === "select") database = selected(item);
          else this.#noteCommand(item, database);
        }
      }
    }
  }

  #noteCommand(command: Command, current: number): void {
    const name = nameOf(command);
    if (!FLUSH_COMMANDS.has(name)) return;
    this.hasFlushCommands = true;
    const swapped = command.slice(1).map((word) => Number(Buffer.from(word).toString()));
    for (let database = 0; database < MAX_DATABASES; database++) {
      const isAffected = name === "swapdb" ? swapped.includes(database) : database === current;
      if (isAffected || name === "flushall")
        this.#noteFloor({ database, stamp: ANY_STAMP, node: 0 });
    }
  }

  #noteFloor(floor: FloorFrame): void {
    if (floor.stamp > (this.floors.get(floor.database)?.stamp ?? 0n))
      this.floors.set(floor.database, floor);
  }

  #noteMark(mark: Mark): void {
    this.hasMarks = true;
    if (mark.type === "incomplete") this.incomplete ??= mark.reason;
    if (mark.type === "digests") this.hasDigests = true;
  }
}
