/**
 * Reports the changes of this member's keys to other members, whose clients follow keys that those
 * members do not store. The other members use long polling (see ChangeRelay).
 */
import type { Runtime } from "../../base/runtime.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { concat } from "../../codec/concat.ts";
import { ChangeReader } from "../../store/changes/reader.ts";
import type { ChangeStreams } from "../../store/changes/streams.ts";
import { type ChangesResponse, decodeChangesRequest, encodeChangesResponse } from "./messages.ts";

export interface ChangeServerParts {
  readonly port: Pick<RingPort, "onRequest">;
  readonly streams: ChangeStreams;
  readonly runtime: Pick<Runtime, "after">;
}

/** How long a request waits for a change, in ms. */
export const QUIET_MS = 2000;
/** A response takes no further frames once it has this many bytes. */
const ENOUGH_BYTES = 256 * 1024;

export class ChangeServer {
  readonly #parts: ChangeServerParts;
  /** The function that ends each member's waiting request, by link. A member has at most one. */
  readonly #waiting = new Map<number, () => void>();

  constructor(parts: ChangeServerParts) {
    this.#parts = parts;
    parts.port.onRequest(REQUEST_KIND.changes, ({ link, body }) => this.#serve(link, body));
  }

  /**
   * Responds as soon as there is a change, or after QUIET_MS. Rejects with MALFORMED_REQUEST or
   * OutOfMemory.
   */
  async #serve(link: number, body: Uint8Array): Promise<Uint8Array> {
    const { streams, runtime } = this.#parts;
    const { from, followed } = decodeChangesRequest(body);
    // The position in the response must follow every write that this member has acknowledged.
    if (from === undefined) streams.catchUp();
    this.#waiting.get(link)?.();
    return new Promise((resolve) => {
      const answer = (response: ChangesResponse) => {
        timer.cancel();
        reader.stop();
        if (this.#waiting.get(link) === end) this.#waiting.delete(link);
        resolve(encodeChangesResponse(response));
      };
      const end = () => answer(answerOf(reader));
      const look = () => {
        const found = answerOf(reader);
        if (from === undefined || found.hasGap || found.frames.length !== 0) answer(found);
      };
      const reader = new ChangeReader(streams, followed, { from }, look);
      const timer = runtime.after(QUIET_MS, end);
      this.#waiting.set(link, end);
      look();
    });
  }
}

/** Reads the available changes, up to about ENOUGH_BYTES. */
function answerOf(reader: ChangeReader): ChangesResponse {
  const frames: Uint8Array[] = [];
  let hasGap = false;
  for (let bytes = 0; bytes < ENOUGH_BYTES;) {
    const next = reader.next();
    if (next === undefined) break;
    if (next === "gap") {
      hasGap = true;
      continue;
    }
    frames.push(next);
    bytes += next.length;
  }
  return { position: reader.position, hasGap, frames: concat(frames) };
}
