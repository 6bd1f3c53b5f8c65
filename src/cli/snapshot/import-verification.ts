// Collects what the receivers of an import have verified, and words the result.

import { RingletError } from "../../base/errors.ts";
import type { Codec } from "../../codec/codec.ts";
import { Verification } from "../../digest/verification.ts";
import type { AddedDigests } from "../../native-snapshot/check/added-digests.ts";
import { EntropyError } from "../../native-snapshot/entropy-error.ts";
import type { ImportCounts, StreamBytes, TakenStream } from "../../native-snapshot/snapshot.ts";
import type { FileSurvey } from "./file-survey.ts";
import { withDigests } from "./import-digests.ts";

/** The number of streams whose differences are named. */
const MAX_REPORTS = 3;
const MISMATCH = /^the receiver says VERIFICATION_FAILED: (.*?)\.?$/s;

type Survey = Pick<FileSurvey, "digests" | "hasDigests">;

export class ImportVerification {
  readonly #survey: Survey;
  readonly #codec: Codec;
  readonly #reports: string[] = [];
  /** The digests that were computed for the streams of a file without any, by index. */
  readonly #added = new Map<number, AddedDigests | undefined>();

  constructor(survey: Survey, codec: Codec) {
    this.#survey = survey;
    this.#codec = codec;
  }

  /** Calls `send` with the stream of an index, and adds digests if it needs them and the receiver reads them. */
  send(
    index: number,
    stream: StreamBytes,
    readsMarks: boolean,
    send: (stream: StreamBytes) => Promise<TakenStream>,
  ): Promise<TakenStream> {
    if (this.#survey.hasDigests || !readsMarks || stream.size === 0) return send(stream);
    return withDigests(stream, this.#codec, (marked, added) => {
      this.#added.set(index, added);
      return send(marked);
    });
  }

  /**
   * Takes the verdict on a stream, and resolves to undefined if keys differ. The other streams are
   * still worth importing then.
   */
  take(verdict: Promise<TakenStream>): Promise<TakenStream | undefined> {
    return verdict.catch((error: unknown) => {
      const report = error instanceof EntropyError ? MISMATCH.exec(error.message) : null;
      if (report === null) throw error;
      this.#reports.push(report[1]!);
      return undefined;
    });
  }

  /** Throws RingletError VERIFICATION_FAILED if keys have differed. */
  requireEqual(): void {
    if (this.#reports.length === 0) return;
    const more = this.#reports.length - MAX_REPORTS;
    const others = more > 0 ? `. Keys also differ in ${more} more streams` : "";
    throw new RingletError(
      "VERIFICATION_FAILED",
      `${this.#reports.slice(0, MAX_REPORTS).join("; ")}${others}. The file is intact, and the other keys were imported. Delete these keys on the target, and import the file again`,
    );
  }

  /**
   * Returns the end of the summary. `isShare` is true if the receiver has only some of the keys, and
   * `cannotVerify` if a receiver reads no keys back. Throws RingletError if keys are not accounted for.
   */
  note(counts: ImportCounts = {}, { isShare = false, cannotVerify = false }): string {
    const result = new Verification();
    const added = [...this.#added.values()].filter((counts) => counts !== undefined);
    const digests = added.reduce((sum, { listed }) => sum + listed, this.#survey.digests);
    result.isAgainstFile = !this.#survey.hasDigests;
    if (result.isAgainstFile && added.length === 0) result.skip("no digest");
    for (const { unlisted } of added) result.skip("no digest", unlisted);
    const hasUnread = added.length > 0 && added.length < this.#added.size;
    const unanswered = isShare ? 0 : digests - keysIn(counts);
    if (unanswered > 0 && !cannotVerify) {
      throw new RingletError(
        "VERIFICATION_FAILED",
        `no member has read back ${unanswered} of the file's ${digests} keys, so they may be missing. Import the file again`,
      );
    }
    const { expired = 0, partlyExpired = 0, superseded = 0, belowFloor = 0 } = counts;
    result.skip("expired", expired + partlyExpired);
    result.skip("merged", counts.merged ?? 0);
    result.skip("superseded", superseded + belowFloor);
    result.skip("backend", counts.backend ?? 0);
    result.skip("unsupported", (counts.unsupported ?? 0) + Math.max(0, unanswered));
    // Members whose ranges overlap have read some keys twice.
    result.verified = Math.max(0, (counts.verified ?? 0) + Math.min(0, unanswered));
    return result.note + (hasUnread ? "; some streams were not read back" : "");
  }
}

const OUTCOMES = [
  "verified",
  "expired",
  "partlyExpired",
  "merged",
  "superseded",
  "belowFloor",
  "backend",
  "unsupported",
] as const;

const keysIn = (counts: ImportCounts | undefined): number =>
  OUTCOMES.reduce((sum, name) => sum + (counts?.[name] ?? 0), 0);
