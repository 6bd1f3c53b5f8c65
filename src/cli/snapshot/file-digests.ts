// Compares the keys of a snapshot file with its own digests, before an import sends any of them.

import { ENTROPY } from "../../base/layouts/codec.ts";
import type { Codec } from "../../codec/codec.ts";
import { type Difference, Verification } from "../../digest/verification.ts";
import { checkDigests } from "../../native-snapshot/check/check-digests.ts";
import type { StreamSource } from "../../native-snapshot/snapshot.ts";
import { type FaultyKeys, SKIP_ADVICE } from "./faulty-keys.ts";

/** Passes the keys that differ to the faults of a file, if those are skipped. */
class SkippingVerification extends Verification {
  readonly #faults: FaultyKeys;

  constructor(faults: FaultyKeys) {
    super();
    this.#faults = faults;
  }

  override differs(database: number, key: Uint8Array, _how: Difference): void {
    this.#faults.addSkipped({ database, key });
  }

  override suspect(database: number, key: Uint8Array): void {
    this.#faults.addSkipped({ database, key });
  }
}

/**
 * Resolves to the number of keys that match their digests. The other keys are added to `faults` if
 * it skips keys. Otherwise the call rejects with RingletError VERIFICATION_FAILED.
 */
export async function checkFileDigests(
  source: StreamSource,
  faults: FaultyKeys,
  codec: Codec,
): Promise<number> {
  const verification = faults.skipsUnreadable
    ? new SkippingVerification(faults)
    : new Verification();
  const skipped = faults.skippedCount;
  for await (const stream of faults.mended(source, codec).streams(ENTROPY.maxSnapshotBytes))
    await checkDigests(codec, stream, verification);
  if (verification.hasFailed) {
    throw verification.error(
      "the file is damaged, because its data does not match its own digests",
      `Nothing was imported. ${SKIP_ADVICE}`,
    );
  }
  // A key that is skipped now may have matched in another stream, and must not be counted.
  return faults.skippedCount > skipped
    ? checkFileDigests(source, faults, codec)
    : verification.verified;
}
