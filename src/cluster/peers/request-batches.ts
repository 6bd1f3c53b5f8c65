// Batches small, frequent host requests. All parts for one member in a turn are sent as one
// request.
//
//   request    a list of parts
//   response   a list with one answer for each part

import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";

interface Waiting {
  readonly part: Uint8Array;
  readonly deadline: number;
  readonly resolve: (answer: Uint8Array | undefined) => void;
}

/** The size at which a batch is sent without waiting for the end of the turn, in bytes. */
const MAX_BATCH_BYTES = 256 * 1024;

export interface RequestBatchesParts {
  readonly ring: Pick<RingPort, "request">;
  readonly runtime: Runtime;
  /** A value of REQUEST_KIND. */
  readonly kind: number;
  /** Called for a part that was not sent, or whose outcome is unknown. */
  failed?(member: Member, part: Uint8Array, error: RingletError): void;
}

export class RequestBatches {
  readonly #parts: RequestBatchesParts;
  readonly #waiting = new Map<Member, Waiting[]>();
  readonly #bytes = new Map<Member, number>();
  #turn: Promise<void> | undefined;

  constructor(parts: RequestBatchesParts) {
    this.#parts = parts;
  }

  /**
   * Sends a part to a member. Resolves to the answer, or to undefined if there was none. `deadline`
   * is a Runtime.monotonic() time.
   */
  ask(member: Member, part: Uint8Array, deadline: number): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(member) ?? [];
      const bytes = (this.#bytes.get(member) ?? 0) + part.length;
      waiting.push({ part, deadline, resolve });
      this.#waiting.set(member, waiting);
      this.#bytes.set(member, bytes);
      if (bytes > MAX_BATCH_BYTES) this.#send(member);
      this.#schedule();
    });
  }

  /** Resolves when all earlier parts have been passed to the links. */
  sent(): Promise<void> {
    return this.#turn ?? Promise.resolve();
  }

  #schedule(): void {
    this.#turn ??= new Promise((resolve) => {
      this.#parts.runtime.endOfTurn(() => {
        this.#turn = undefined;
        for (const member of [...this.#waiting.keys()]) this.#send(member);
        resolve();
      });
    });
  }

  #send(member: Member): void {
    const { ring, runtime, kind } = this.#parts;
    const waiting = this.#waiting.get(member) ?? [];
    this.#waiting.delete(member);
    this.#bytes.delete(member);
    if (waiting.length === 0) return;
    const body = new FieldWriter().list(waiting.map(({ part }) => part)).done();
    const deadline = Math.max(...waiting.map((each) => each.deadline));
    const left = Math.max(0, deadline - runtime.monotonic());
    ring.request(member, kind, body, left).then(
      (response) => {
        const answers = answersIn(response);
        for (const [i, { resolve }] of waiting.entries()) resolve(answers[i]);
      },
      (error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        for (const { part, resolve } of waiting) {
          this.#parts.failed?.(member, part, error);
          resolve(undefined);
        }
      },
    );
  }
}

/** Returns the parts of a request as views of `body`. Throws RingletError MALFORMED_REQUEST. */
export function decodeParts(body: Uint8Array): readonly Uint8Array[] {
  const reader = new FieldReader(body);
  const parts = reader.list();
  reader.end();
  return parts;
}

/** Encodes a response, which has one answer for each part of the request. */
export function encodeAnswers(answers: readonly Uint8Array[]): Uint8Array {
  return new FieldWriter().list(answers).done();
}

function answersIn(response: Uint8Array): readonly Uint8Array[] {
  try {
    return decodeParts(response);
  } catch {
    return [];
  }
}
