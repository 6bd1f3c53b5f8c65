// Serves the data requests of other members (see data-requests.ts) from the local backend.

import { isServerFailure } from "../../../backend/redis/server-failures.ts";
import type { StampedStore } from "../../../backend/redis/stamped-store.ts";
import { RingletError } from "../../../base/errors.ts";
import { decodeParts, encodeAnswers } from "../../../cluster/peers/request-batches.ts";
import { REQUEST_KIND } from "../../../cluster/ring-api.ts";
import {
  decodeBatch,
  decodeRead,
  decodeWrite,
  FRAME,
  FRAME_FLAG,
  frameHead,
} from "../../../link/frame.ts";
import { NOT_TOLD } from "../../../store/kernel/kernel-ring.ts";
import { effectFrame } from "../../../store/replication/effect.ts";
import { compareStamps, stampFrom, timeOf } from "../../../store/replication/stamp.ts";
import { notHere } from "../../commands/ring-error.ts";
import {
  type DataAnswer,
  type DataRequests,
  type DataRing,
  encodeAnswer,
} from "./data-requests.ts";

export interface DataServerParts {
  readonly ring: DataRing & { noteRefusedStamp(stamp: bigint): void };
  readonly store: StampedStore;
  readonly requests: DataRequests;
}

const FAILED: DataAnswer = { says: "failed" };

export class DataServer {
  readonly #parts: DataServerParts;

  constructor(parts: DataServerParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.data, ({ body, deadline }) => this.#serve(body, deadline));
  }

  async #serve(body: Uint8Array, deadline: number): Promise<Uint8Array> {
    const answers = decodeParts(body).map((frame) => this.#handle(frame, deadline));
    return encodeAnswers((await Promise.all(answers)).map(encodeAnswer));
  }

  async #handle(frame: Uint8Array, deadline: number): Promise<DataAnswer> {
    const { type, database } = frameHead(frame);
    if (database !== 0) return FAILED;
    try {
      switch (type) {
        case FRAME.write:
          this.#passOn(frame, decodeWrite(frame).key, deadline);
          return worst(await this.#apply([frame]));
        case FRAME.batch: {
          const { writes } = decodeBatch(frame);
          const [first] = writes;
          if (first !== undefined) this.#passOn(frame, decodeWrite(first).key, deadline);
          return worst(await this.#apply(writes));
        }
        case FRAME.read:
          return await this.#read(frame);
        default:
          return FAILED;
      }
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      if (isServerFailure(error)) this.#parts.store.failed(error);
      return FAILED;
    }
  }

  /**
   * Applies writes to the backend. Writes that the backend does not accept are recorded as missed,
   * so that this node copies them from the other replicas later.
   */
  async #apply(frames: readonly Uint8Array[]): Promise<readonly DataAnswer[]> {
    const { ring, store } = this.#parts;
    const writes = frames.map((frame) => decodeWrite(frame));
    try {
      const outcomes = await store.applyAll(writes);
      return outcomes.map(({ outcome, held }, i): DataAnswer => {
        const { stamp } = writes[i]!;
        if (outcome === "stale") return { says: "stale", stamp: timeOf(held) };
        if (outcome !== "refused") return this.#held(stamp);
        ring.noteRefusedStamp(stamp);
        return FAILED;
      });
    } catch (error) {
      for (const { stamp } of writes) ring.noteRefusedStamp(stamp);
      throw error;
    }
  }

  /**
   * Returns the response to a write that the backend now holds. The write is not acknowledged if it
   * may be older than an acknowledged write that this node lost with its backend's data.
   */
  #held(stamp: bigint): DataAnswer {
    const { forgotten } = this.#parts.ring;
    if (forgotten === 0n || stamp > forgotten) return { says: "held" };
    return forgotten === NOT_TOLD ? FAILED : { says: "stale", stamp: forgotten };
  }

  async #read(frame: Uint8Array): Promise<DataAnswer> {
    const { ring, store } = this.#parts;
    const mayRead = () => {
      if (ring.isFenced) throw notHere("this node is still copying its data");
    };
    mayRead();
    const asked = decodeRead(frame);
    const than = stampFrom(asked.stamp, asked.node);
    const { stamp, effect } = await store.read(asked.key, than, mayRead);
    if (effect !== undefined) return { says: "newer", write: effectFrame(effect) };
    return { says: compareStamps(stamp, than) === 0 ? "held" : "older" };
  }

  /** Relays a frame from another datacenter to the other replicas in this datacenter. */
  #passOn(frame: Uint8Array, key: Uint8Array, deadline: number): void {
    if ((frameHead(frame).flags & FRAME_FLAG.spread) === 0) return;
    frame[FLAGS_AT]! &= ~FRAME_FLAG.spread;
    const { ring, requests } = this.#parts;
    for (const member of ring.replicasOf(key).local) {
      if (member !== ring.topology.self) void requests.ask(member, frame, deadline);
    }
  }
}

const FLAGS_AT = 5;

/** Combines the results of a batch of writes into one response by choosing the worst. */
function worst(answers: readonly DataAnswer[]): DataAnswer {
  const by = (says: DataAnswer["says"]) => answers.find((answer) => answer.says === says);
  return by("failed") ?? by("stale") ?? { says: "held" };
}
