/**
 * Answers the member that imports a snapshot.
 *
 * - REQUEST_KIND.importRecords has WRITE and FLOOR frames. The empty response confirms that this
 *   member holds each record or a newer one. Like all output, it waits for the disk.
 * - REQUEST_KIND.flushedKeys has the two lists of a FlushQuery. The response is a u32 count.
 */

import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Runtime } from "../../base/runtime.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { FRAME, frameKey } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { countFlushed } from "../../store/flushed-keys.ts";
import { framesOf, type RecordPages } from "../catch-up/copies.ts";

export interface ImportServerParts {
  readonly ring: Pick<RingPort, "onRequest"> & { holds(key: Uint8Array): boolean };
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly pages: RecordPages;
}

export function serveImports({ ring, runtime, store, pages }: ImportServerParts): void {
  const isForeign = (frame: Uint8Array) =>
    frame[FRAME_AT.type] === FRAME.write && !ring.holds(frameKey(frame));
  ring.onRequest(REQUEST_KIND.importRecords, async ({ body }) => {
    const frames = framesOf(body, 0);
    if (frames.some(isForeign)) throw new RingletError("NOT_HERE", "it is not a replica of a key");
    if ((await pages.apply(frames)).includes("refused")) {
      throw new RingletError("NOT_HERE", "the records are stamped too far ahead of its clock");
    }
    // After a failure of the disk, responses no longer wait for it.
    if (store.refusal !== undefined) throw store.outOfMemory();
    return new Uint8Array(0);
  });
  ring.onRequest(REQUEST_KIND.flushedKeys, async ({ body }) => {
    const reader = new FieldReader(body);
    const query = { floors: reader.list(), among: reader.list() };
    return new FieldWriter().u32(await countFlushed(store, runtime, query)).done();
  });
}
