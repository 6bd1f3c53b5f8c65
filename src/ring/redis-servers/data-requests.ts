/**
 * WRITE, BATCH and READ frames for replicas that have a server behind them, which answer when that
 * has: requests between hosts, one for all that goes to a member in a turn.
 *
 *   request    a list of frames
 *   response   a list of as many answers: u8 what it says   of "stale" the u64 stamp (little-endian) of what it holds, or may
 *              have held; of "newer" the WRITE frame of what it holds
 */

import type { Runtime } from "../../base/runtime.ts";
import { FRAME, frameHead, view } from "../../link/frame.ts";
import { RequestBatches } from "../peers/request-batches.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";

/** What a replica answers to a frame. "failed": it has not done it, or nobody knows. */
export type DataAnswer =
  | { readonly says: "held" | "older" | "failed" }
  | { readonly says: "stale"; readonly stamp: bigint }
  | { readonly says: "newer"; readonly write: Uint8Array };

/** What they need of the ring's driver. */
export interface DataRing extends RingPort {
  /** A member lacks what could not be sent to it, and is told so. */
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

  /** Resolves when all that was asked before has been given to the links. */
  sent(): Promise<void> {
    return this.#batches.sent();
  }

  /** Sends a frame to a member. `deadline`: when it has failed, in ms of Runtime.monotonic(). */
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

/** An answer that is none counts as failed. */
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
