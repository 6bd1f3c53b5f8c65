// Sends this member's MONITOR lines to the members whose clients monitor the whole server.

import type { Monitors } from "../monitors.ts";
import type { Answers, AskMembers } from "./messages.ts";

/** The limit of the lines that wait for one member. Beyond it, its monitors are disconnected. */
export const MAX_QUEUED_BYTES = 32 * 1024 * 1024;

interface Queue {
  /** Undefined after an overflow. */
  lines: string | undefined;
  /** The batch that the member has not yet acknowledged. */
  sending?: Promise<Answers<boolean>> | undefined;
  /** True if the member has asked for lines again since the last batch was sent. */
  isRenewed: boolean;
}

export class MonitorRelay {
  readonly #monitors: Pick<Monitors, "relayTo">;
  readonly #ask: AskMembers;
  readonly #queues = new Map<number, Queue>();

  constructor(monitors: Pick<Monitors, "relayTo">, ask: AskMembers) {
    this.#monitors = monitors;
    this.#ask = ask;
  }

  /** Sends lines to a member until it declines them or exits. */
  add(member: number): void {
    const queue = this.#queues.get(member);
    if (queue !== undefined) queue.isRenewed = true;
    else this.#queues.set(member, { lines: "", isRenewed: false });
    this.#monitors.relayTo((line) => this.#enqueue(line));
  }

  /** Resolves when a member has received the lines of all commands that have run so far. */
  async flush(member: number): Promise<void> {
    const queue = this.#queues.get(member);
    await queue?.sending;
    // The lines that were waiting for that batch are now in the next batch.
    await queue?.sending;
  }

  #enqueue(line: string): void {
    for (const [member, queue] of this.#queues) {
      if (queue.lines === undefined) continue;
      queue.lines = queue.lines.length > MAX_QUEUED_BYTES ? undefined : queue.lines + line;
      if (queue.sending === undefined) void this.#send(member, queue);
    }
  }

  async #send(member: number, queue: Queue): Promise<void> {
    while (queue.lines !== "") {
      const { lines } = queue;
      queue.lines = "";
      queue.isRenewed = false;
      queue.sending = this.#ask({ to: member, message: { kind: "lines", lines } });
      const { results } = await queue.sending;
      if (results[0]?.result === true || queue.isRenewed) continue;
      this.#queues.delete(member);
      if (this.#queues.size === 0) this.#monitors.relayTo(undefined);
      return;
    }
    queue.sending = undefined;
  }
}
