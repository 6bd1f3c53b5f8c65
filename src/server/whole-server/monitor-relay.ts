// Sends this member's MONITOR lines to the members whose clients monitor the whole server.

import type { Monitors } from "../monitors.ts";
import type { AskMembers } from "./messages.ts";

/** The limit of the lines that wait for one member. Beyond it, its monitors are disconnected. */
export const MAX_QUEUED_BYTES = 32 * 1024 * 1024;

interface Queue {
  /** Undefined after an overflow. */
  lines: string | undefined;
  isSending: boolean;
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
    else this.#queues.set(member, { lines: "", isSending: false, isRenewed: false });
    this.#monitors.relayTo((line) => this.#enqueue(line));
  }

  #enqueue(line: string): void {
    for (const [member, queue] of this.#queues) {
      if (queue.lines === undefined) continue;
      queue.lines = queue.lines.length > MAX_QUEUED_BYTES ? undefined : queue.lines + line;
      if (!queue.isSending) void this.#send(member, queue);
    }
  }

  async #send(member: number, queue: Queue): Promise<void> {
    queue.isSending = true;
    while (queue.lines !== "") {
      const { lines } = queue;
      queue.lines = "";
      queue.isRenewed = false;
      const { results } = await this.#ask({ to: member, message: { kind: "lines", lines } });
      if (results[0]?.result === true || queue.isRenewed) continue;
      this.#queues.delete(member);
      if (this.#queues.size === 0) this.#monitors.relayTo(undefined);
      return;
    }
    queue.isSending = false;
  }
}
