/** Runs the FramedRuns of this member's clients, and delivers their replies. */
import { nextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import { type RespWriter, SpareWriter } from "../../codec/resp-writer.ts";
import type { SessionClient } from "../../engine/client.ts";
import { endsWorker, isOfCelery } from "../../engine/plain-errors.ts";
import { isSlotsMoved } from "../error.ts";
import type { Proposal } from "../log/entry.ts";
import { decodeReplies } from "../log/transaction.ts";
import { NeedsLog } from "../scripts/script-time-limit.ts";
import { type FramedRun, selectsIn } from "./framed-run.ts";
import type { PlainCommandParts } from "./plain-commands.ts";
import type { Proposals } from "./proposals.ts";
import type { RequestScanner } from "./request-scanner.ts";
import type { FramedRunTaker, WindowShare } from "./strict-driver.ts";

export interface FramedRunsParts {
  readonly proposals: Proposals;
  readonly scanner: RequestScanner;
  readonly counters: PlainCommandParts["counters"];
  readonly runtime: Pick<Runtime, "after" | "nextTurn">;
}

/** Returns true for a single blocking command, or a single transaction of Celery. */
function isOfWorker({ units, body }: FramedRun): boolean {
  const onKeys = units.filter(({ kind }) => kind !== "select");
  return onKeys.length === 1 && (onKeys[0]!.kind === "blocking" || isOfCelery(body));
}

export class FramedRuns implements FramedRunTaker {
  readonly #parts: FramedRunsParts;
  readonly #writers = new SpareWriter();
  /** The call counters of MULTI and EXEC. */
  readonly #calls: readonly { total: number }[];
  readonly #selectCalls: { total: number };
  /** The clients whose next unit has just been tried without success. */
  readonly #declined = new WeakSet<SessionClient>();

  constructor(parts: FramedRunsParts) {
    this.#parts = parts;
    this.#calls = ["multi", "exec"].map((name) => parts.counters.counterFor(name));
    this.#selectCalls = parts.counters.counterFor("select");
  }

  declines(client: SessionClient): boolean {
    return this.#declined.delete(client);
  }

  serve(
    client: SessionClient,
    run: FramedRun,
    proposal: Proposal,
    share?: WindowShare,
    append?: (replies: RespWriter) => void,
  ): boolean {
    const { proposals } = this.#parts;
    const { session } = client;
    const isWatched = run.watched !== undefined;
    // Missing keys are then released in the same entry. A shard may have to feed the run again.
    if (isWatched && proposals.slots === undefined) session.watched.clear();
    let isAwaited = false;
    let isAnswered = false;
    const deliver = (hasFailed: boolean, write: (to: RespWriter) => number): void => {
      const writer = this.#writers.take(proposal.protocol);
      const answered = write(writer);
      append?.(writer);
      const selected = run.selectedBy(answered, hasFailed);
      // The kernel's record of a closed connection may already belong to another client.
      if (selected !== undefined && !client.closing) session.selectInRun!(selected);
      isAnswered = answered === run.units.length;
      if (isAnswered && isWatched) session.watched.clear();
      if (isAnswered && isAwaited) client.answer(writer.view());
      else if (writer.length !== 0) client.send(writer.view());
      this.#writers.give(writer);
      if (!isAnswered) this.#feedAgain(client, run, answered);
    };
    this.#tally(run, 0, 1);
    proposals.serveOnce(proposal, run.commands, share, {
      answer: (replies) =>
        deliver(false, (to) =>
          isWatched
            ? this.#answerWatched(run, replies, to)
            : run.answer(replies, to, proposals.replyLimitBytes),
        ),
      fail: (error) =>
        deliver(true, (to) => {
          if (isSlotsMoved(error) || error instanceof NeedsLog) return 0;
          const errors = (count: number) => {
            const replies = proposals.failureFor(client, error, count);
            if (endsWorker(session.origin, replies) && isOfWorker(run)) client.kill?.(false);
            return replies;
          };
          run.fail(errors, to);
          return run.units.length;
        }),
    });
    isAwaited = !isAnswered;
    if (isAwaited) client.awaitAnswer();
    return isAnswered;
  }

  /** Like FramedRun.answer(). The commands of an aborted transaction do not count as calls. */
  #answerWatched(run: FramedRun, result: Uint8Array, to: RespWriter): number {
    const { scanner } = this.#parts;
    const replies = decodeReplies(result);
    if (replies === undefined) {
      scanner.rescan(run.body);
      scanner.tally(-1);
    }
    run.answerWatched(replies, to);
    return run.units.length;
  }

  /** Returns the units from `index` on to the client's input. They have changed no data. */
  #feedAgain(client: SessionClient, run: FramedRun, index: number): void {
    const { scanner, runtime } = this.#parts;
    scanner.rescan(run.bodyFrom(index));
    this.#tally(run, index, -1);
    const mustBlock = run.units[index]!.kind === "blocking";
    if (index === 0 || mustBlock) this.#declined.add(client);
    const write = Object.assign(() => {}, { unrun: () => run.requestsFrom(index) });
    // A read that has used up its slice yields to other clients.
    client.answerInPart(mustBlock ? Promise.resolve(write) : nextTurn(runtime).then(() => write));
  }

  /** Counts the calls of the units from `index` on, whose body the scanner has just scanned. */
  #tally({ units }: FramedRun, index: number, sign: 1 | -1): void {
    this.#parts.scanner.tally(sign);
    for (let at = index; at < units.length; at++) {
      if (units[at]!.kind === "transaction") for (const calls of this.#calls) calls.total += sign;
      this.#selectCalls.total += sign * selectsIn(units[at]!);
    }
  }
}
