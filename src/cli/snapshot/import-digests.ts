// Makes the receiver of an import read back the keys of streams that have no digests.

import type { Codec } from "../../codec/codec.ts";
import { type AddedDigests, addDigests } from "../../native-snapshot/check/added-digests.ts";
import type { StreamBytes } from "../../native-snapshot/snapshot.ts";
import { StagedBytes, Staging } from "../../native-snapshot/staged-bytes.ts";
import { scratchFiles } from "../../runtime/node/disk/scratch-file.ts";

/** Calls `send` with the stream and computed digests, or with the stream itself if it can have none. */
export async function withDigests<T>(
  stream: StreamBytes,
  codec: Codec,
  send: (stream: StreamBytes, added: AddedDigests | undefined) => Promise<T>,
): Promise<T> {
  const limitBytes = () => Number.POSITIVE_INFINITY;
  const staged = new StagedBytes(new Staging({ limitBytes, openScratch: scratchFiles("") }));
  try {
    const added = await addDigests(codec, stream, staged);
    return await send(added === undefined ? stream : staged, added);
  } finally {
    staged.release();
  }
}
