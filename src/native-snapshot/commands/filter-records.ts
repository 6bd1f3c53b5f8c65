// Turns the plain records of a Bloom filter into commands. The header comes with the last record
// (store/replication/frozen-parts.ts), but BF.LOADCHUNK needs it first.

import { FILTER } from "../../base/layouts/filters.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { decodeWrite } from "../../link/frame.ts";
import { incompleteFilter } from "../../rdb/bloom/dump.ts";
import { isHeader } from "../../store/bloom/elements.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import { plainElements } from "../collection-elements.ts";
import { EntropyError } from "../entropy-error.ts";
import type { Command } from "./read-commands.ts";
import { commandsOfModule } from "./value-commands.ts";

/** The number of commands in a batch. Most have one block. */
const BATCH_COMMANDS = 250;

export class FilterRecords {
  /** The frames of the filter whose header has not come yet. */
  readonly #frames: Uint8Array[] = [];

  /** Returns the batches of commands if the frame completes its filter, and otherwise none. */
  add(frame: Uint8Array): Iterable<Command[]> {
    this.#frames.push(frame.slice());
    const write = decodeWrite(frame);
    const header = [...plainElements(frame, write)].find(isHeader);
    if (header === undefined) return [];
    const elements = headerFirst(header, this.#frames.splice(0));
    return inBatches(
      commandsOfModule(FILTER.kind, write.key, elements, expiryTime(Number(write.expiry))),
    );
  }

  /** Forgets the frames of a key whose record begins again or has expired. */
  discard(key: Uint8Array): void {
    const [first] = this.#frames;
    if (first !== undefined && sameBytes(decodeWrite(first).key, key)) this.#frames.length = 0;
  }

  /** Throws EntropyError ENTROPY_BAD_RECORD if the last filter has no header. */
  requireComplete(): void {
    const [first] = this.#frames;
    if (first === undefined) return;
    throw new EntropyError(
      "ENTROPY_BAD_RECORD",
      `the snapshot cannot be converted to commands: ${incompleteFilter(decodeWrite(first).key)}`,
    );
  }
}

function* headerFirst(
  header: ModuleElement,
  frames: readonly Uint8Array[],
): Generator<ModuleElement> {
  yield header;
  for (const frame of frames) yield* plainElements(frame, decodeWrite(frame));
}

function* inBatches(commands: Iterable<Command>): Generator<Command[]> {
  const batch: Command[] = [];
  for (const command of commands) if (batch.push(command) === BATCH_COMMANDS) yield batch.splice(0);
  if (batch.length > 0) yield batch;
}
