/**
 * Sends WRITE, BATCH and READ frames to replicas in proxy mode. Such a replica can respond only
 * after its backend has replied, so the frames travel in host requests. All frames for one member
 * in one event loop turn share a request.
 *
 *   request    a list of frames
 *   response   a list with one answer per frame
 *   answer     u8 status, followed by:
 *              for "stale", the u64 stamp (little-endian) that the replica holds or may have held
 *              for "newer", a WRITE frame with the replica's record
 */

import type { Runtime } from "../../../base/runtime.ts";
import { RequestBatches } from "../../../cluster/peers/request-batches.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import { FRAME, frameHead, view } from "../../../link/frame.ts";

/** A replica's response to a frame. "failed" means that it failed or its outcome is unknown. */
export type DataAnswer =
  | { readonly says: "held" | "older" | "failed" }
  | { readonly says: "stale"; readonly stamp: bigint }
  | { readonly says: "newer"; readonly write: Uint8Array };

/** The part of the ring driver that data requests need. */
export interface DataRing extends RingPort {
  /** Records that a write could not be sent to a member, so that the member is notified. */
  noteMissed(link: number, frame: Uint8Array): void;
}

const SAYS = ["held", "stale", "older", "failed", "newer"] as const;
const FAILED: DataAnswer = { says: "failed" };
export class DataRequests {
  readonly #batches: RequestBatches;

  constructor(ring: DataRing, runtime: Runtime) {
    this.#batches = new RequestBatches({
      ring,
      runtime,
      kind: REQUEST_KIND.data,
      failed({ index }, frame, { code }) {
        if (code === "LINK_BUSY" && frameHead(frame).type === FRAME.write) {
          ring.noteMissed(index, frame);
        }
      },
    });
  }

  /** Resolves when all earlier requests have been handed to their links. */
  sent(): Promise<void> {
    return this.#batches.sent();
  }

  /** Sends a frame to a member. The request fails at `deadline`, in ms of Runtime.monotonic(). */
  async ask(member: Member, frame: Uint8Array, deadline: number): Promise<DataAnswer> {
    const answer = await this.#batches.ask(member, frame, deadline);
    return answer === undefined ? FAILED : decodeAnswer(answer);
  }
}

export function encodeAnswer(answer: DataAnswer): Uint8Array {
  const rest = restOf(answer);
  const bytes = new Uint8Array(1 + rest.length);
  bytes[0] = SAYS.indexOf(answer.says);
  bytes.set(rest, 1);
  return bytes;
}

/** Decodes a response. A malformed response counts as "failed". */
function decodeAnswer(answer: Uint8Array): DataAnswer {
  const says = SAYS[answer[0] ?? -1];
  if (says === undefined) return FAILED;
  if (says === "newer") return { says, write: answer.subarray(1) };
  if (says !== "stale") return { says };
  return answer.length === 1 + STAMP_BYTES
    ? { says, stamp: view(answer).getBigUint64(1, true) }
    : FAILED;
}

function restOf(answer: DataAnswer): Uint8Array {
  if (answer.says === "newer") return answer.write;
  if (answer.says !== "stale") return NOTHING;
  const bytes = new Uint8Array(STAMP_BYTES);
  view(bytes).setBigUint64(0, answer.stamp, true);
  return bytes;
}

const STAMP_BYTES = 8;

const NOTHING = new Uint8Array(0);
