// Validates the contents of an exported snapshot as an import does, and counts its keys.

import { KeyTally } from "../../backup/rdb/key-tally.ts";
import { shownKey } from "../../base/shown-key.ts";
import type { StreamObserver } from "../../native-snapshot/check/check-digests.ts";
import { isDigestible } from "../../native-snapshot/check/command-digest.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import { type Command, keyOf } from "../../native-snapshot/commands/read-commands.ts";
import { type DigestsMark, visitDigests } from "../../native-snapshot/marks.ts";
import { badRecord, checkingRecords } from "../../native-snapshot/snapshot-body.ts";
import { RecordValidator } from "./record-validator.ts";

export class ExportedContents implements StreamObserver {
  readonly tally = new KeyTally();
  hasDigests = false;
  readonly #validator = new RecordValidator();
  /** The keys so far, if several members send theirs. */
  #known: KnownKeys | undefined;
  /** Describes the first command that is not one of a node's snapshot. A backend sends such commands. */
  #foreign: string | undefined;

  /** Counts a key only once, although several members may send it. */
  expectRepeats(): void {
    this.#known = new KnownKeys(Math.floor(Math.random() * 2 ** 32));
  }

  readonly record = (frame: Uint8Array, anyState: boolean): void =>
    void checkingRecords(() => this.#validator.check(frame, anyState));

  command(name: string, command: Command): void {
    if (this.#foreign !== undefined || name === "select" || isDigestible(name, command)) return;
    const key = keyOf(name, command);
    this.#foreign = `the command ${shownKey(command[0]!)}${key ? ` for the key ${shownKey(key)}` : ""}`;
  }

  digests(mark: DigestsMark): void {
    const { database, entries } = mark;
    if (this.#foreign !== undefined) throw badRecord(`${this.#foreign} is invalid`);
    this.hasDigests = true;
    visitDigests(mark, (_, expiryAt, keyAt, end) => {
      if (this.#known?.add(database, entries.subarray(keyAt, end)) === false) return;
      this.tally.add(database, end - keyAt, expiryAt !== 0);
    });
  }
}
