// Passes a member's message to the other members of its machine, and collects their answers.

import type { Answers, Question } from "../../server/whole-server/messages.ts";
import { within } from "./channel.ts";
import type { Child } from "./child.ts";

/** A member gets no further messages while this many have timed out and are still unanswered. */
const MAX_OVERDUE = 100;

export class Relay {
  readonly #overdue = new Map<Child, number>();

  async ask(others: readonly Child[], question: Question): Promise<Answers> {
    const receivers = others.filter(({ index }) => index === (question.to ?? index));
    const answers = await Promise.all(
      receivers.map(async (child) => ({
        member: child.index,
        // A member that has never started has no clients and no keys.
        isNeeded: child.hasStarted,
        result: await this.#askOne(child, question),
      })),
    );
    const silent = answers.filter(({ result, isNeeded }) => isNeeded && result === undefined);
    return {
      results: answers.filter(({ result }) => result !== undefined),
      missing: silent.map(({ member }) => member),
    };
  }

  async #askOne(child: Child, { message, timeoutMs, skipsSlow }: Question): Promise<unknown> {
    const overdue = () => this.#overdue.get(child) ?? 0;
    if (timeoutMs !== undefined && overdue() >= (skipsSlow ? 1 : MAX_OVERDUE)) return undefined;
    const answer = child.channel?.call("answer", message).catch(() => undefined);
    if (answer === undefined || timeoutMs === undefined) return answer;
    const result = await within(timeoutMs, answer);
    if (result === undefined) {
      this.#overdue.set(child, overdue() + 1);
      void answer.then(() => this.#overdue.set(child, overdue() - 1));
    }
    return result;
  }
}
