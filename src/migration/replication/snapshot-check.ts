// Reads the keys of a replica's snapshot back from the node, and compares them with the snapshot. No
// other client writes to a replica, and nothing expires there, so every difference is a failure.

import { MigrationError } from "../../backup/migration-errors.ts";
import type { KeyPart } from "../../backup/rdb/commands-of.ts";
import type { KeyRun } from "../../backup/rdb/key-reader.ts";
import type { NodeConnection } from "../../backup/rdb/node-connection.ts";
import { StampRules } from "../../backup/rdb/own-writes.ts";
import { holdersIn } from "../../backup/rdb/owners.ts";
import { ReadBack } from "../../backup/rdb/read-back.ts";
import { inSlices } from "../../backup/rdb/seal-check.ts";
import type { TimeSlice } from "../../backup/time-slice.ts";
import { Verification } from "../../digest/verification.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";

export class SnapshotCheck {
  readonly #readBack: ReadBack;
  readonly #verification = new Verification();

  constructor(node: NodeConnection) {
    this.#readBack = new ReadBack(node, new StampRules(() => false, holdersIn(undefined)));
    this.#readBack.isStandalone = true;
  }

  /** Adds keys whose commands have been sent. */
  addRun({ database, digests }: KeyRun): void {
    this.#readBack.addRun(digests!, undefined);
    if (this.#readBack.isFull) this.request(database);
  }

  /** Like addRun(), for a key whose value is in `input`. */
  async addKey(part: KeyPart, input: RdbInput, slice: TimeSlice): Promise<void> {
    const content = await inSlices(digestOfEncoded(input, part, 0), slice);
    // A collection without elements is not written.
    if (content.digest === 0n) return;
    this.#readBack.addKey(part.key, { ...content, expiry: part.expiry }, undefined);
    if (this.#readBack.isFull) this.request(part.database);
  }

  /** Reads the added keys back. `database` must still be selected. */
  request(database: number): void {
    // The writer on the same connection reports a lost connection.
    this.#readBack.request(database, () => {
      for (const { database, key } of this.#readBack.suspects.splice(0)) {
        this.#verification.differs(database, key, "different");
      }
    });
  }

  /** Call it when all replies have arrived. Throws MigrationError. */
  finish(skippedKeys: number): void {
    const verification = this.#verification;
    for (let left = skippedKeys; left > 0; left--) verification.differs(0, undefined, "missing");
    if (!verification.hasFailed) return;
    throw new MigrationError(
      "VERIFICATION_FAILED",
      `the copy does not equal the source's snapshot: ${verification.differences}`,
    );
  }
}
