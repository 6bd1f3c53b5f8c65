// Passes a member's message to the other members of its server, and collects their answers.

import type { Runtime } from "../../base/runtime.ts";
import type { Answers, MemberMessage, Question } from "./messages.ts";

/** A member gets no further messages while this many have timed out and are still unanswered. */
const MAX_OVERDUE = 100;

export interface Receiver {
  readonly index: number;
  /** False for a member that has never started, which has no clients and no keys. */
  readonly hasStarted: boolean;
  /** Rejects, or returns undefined, if the member is down. */
  send(message: MemberMessage): Promise<unknown> | undefined;
}

export class Relay {
  readonly #runtime: Pick<Runtime, "after">;
  readonly #overdue = new Map<number, number>();

  constructor(runtime: Pick<Runtime, "after">) {
    this.#runtime = runtime;
  }

  ask(others: readonly Receiver[], question: Question): Promise<Answers> {
    const receivers = others.filter(({ index }) => index === (question.to ?? index));
    return new Promise((resolve, reject) => {
      const asked = receivers.map(async (receiver) => {
        const answer = { member: receiver.index, result: await this.#askOne(receiver, question) };
        if (question.endsWhenFound && answer.result) resolve({ results: [answer], missing: [] });
        return answer;
      });
      Promise.all(asked).then((answers) => {
        const silent = receivers.filter((_, i) => answers[i]!.result === undefined);
        resolve({
          results: answers.filter(({ result }) => result !== undefined),
          missing: silent.filter(({ hasStarted }) => hasStarted).map(({ index }) => index),
        });
      }, reject);
    });
  }

  /** Returns the number of messages to a member that have timed out and are still unanswered. */
  overdueAt(member: number): number {
    return this.#overdue.get(member) ?? 0;
  }

  async #askOne(receiver: Receiver, { message, timeoutMs, skipsSlow }: Question): Promise<unknown> {
    const { index } = receiver;
    const isSkipped = this.overdueAt(index) >= (skipsSlow ? 1 : MAX_OVERDUE);
    if (timeoutMs !== undefined && isSkipped) return undefined;
    const answer = receiver.send(message)?.catch(() => undefined);
    if (answer === undefined || timeoutMs === undefined) return answer;
    return new Promise((resolve) => {
      const timer = this.#runtime.after(timeoutMs, () => {
        this.#overdue.set(index, this.overdueAt(index) + 1);
        void answer.then(() => this.#overdue.set(index, this.overdueAt(index) - 1));
        resolve(undefined);
      });
      void answer.then(resolve).then(() => timer.cancel());
    });
  }
}
