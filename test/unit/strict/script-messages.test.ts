// Tests how long a member holds back the response to a script's message.
import { expect, it } from "vitest";
import { ScriptMessages } from "../../../src/strict/scripts/script-messages.ts";

it.each([
  { isReady: true, appliedAtMs: 3000, heldMs: 3000 },
  { isReady: true, appliedAtMs: 60_000, heldMs: 5000 },
  { isReady: false, appliedAtMs: 3000, heldMs: 1000 },
])(
  "a response waits $heldMs ms for a script that is applied after $appliedAtMs ms (ready: $isReady)",
  async ({ isReady, appliedAtMs, heldMs }) => {
    const machine = { index: 0 };
    let now = 0;
    const after = (ms: number, task: () => void) => {
      now += ms;
      if (now >= appliedAtMs) machine.index = 1;
      queueMicrotask(task);
      return { cancel() {} };
    };
    const messages = new ScriptMessages(machine, { after, monotonic: () => now }, () => isReady);
    await messages.reach(1);
    expect(now).toBe(heldMs);
    // After a timeout, later messages do not wait until the member has caught up.
    expect(messages.reach(2) === undefined).toBe(heldMs < appliedAtMs);
  },
);
