// Checks data against docs/guarantees.md: bytes, registers, jobs and messages.
import { type Call, findViolations } from "../../../bench/client-failover/one-url/checker.ts";
import type { Client, History, Session, Subscriber } from "../history.ts";
import { contains, overlap } from "./intervals.ts";
import type { Violation } from "./violation.ts";

/** A command that members have exchanged can run for this long after its client has given up. */
const EXCHANGED_MS = 6000;
/** A member drops a closed client's command that a fault has delayed by a second. This has a margin. */
const DROPPED_AFTER_MS = 1200;
/** The close of a connection takes this long to pass the balancer, at most. */
const CLOSE_MS = 200;

export function checkSafety(history: History): Violation[] {
  return [
    ...history.wrongBytes.map((text): Violation => ({ rule: "wrong bytes", text })),
    ...history.subscribers.flatMap(checkOrder),
    ...checkSlowCommand(history),
    ...history.workloads.flatMap(({ clients }) => {
      const calls = clients.flatMap(({ client, calls }) =>
        calls.map((call) => ({ ...call, lateUntil: lateUntil(history, client, call) })),
      );
      const found = findViolations(calls, [], { hasMonotonicReads: history.mode === "strict" });
      return found
        .filter(({ kind }) => history.isReadBack || kind !== "lost job")
        .map(({ kind, text }): Violation => ({ rule: kind, text }));
    }),
  ];
}

/** Returns, for each attempt of a call that may have run without a reply, until when it may do so. */
function lateUntil({ faults, mode }: History, client: Client, call: Call): number[] {
  /** Returns true if the member of a session cannot have read the call before it saw the close. */
  const wasHeld = ({ member, closed }: Session) =>
    faults.some(
      (fault) =>
        (fault.kind === "outage" || fault.kind === "freeze") &&
        fault.member === member &&
        fault.began <= call.began &&
        fault.ended >= Math.max(call.began + DROPPED_AFTER_MS, closed! + CLOSE_MS),
    );
  const wasRunning = faults.some(({ announced, began }) =>
    overlap(call, { began: announced, ended: began }),
  );
  // In a ring, a write with an unknown outcome counts as older than later writes.
  const isUnknown = mode === "strict" && /^UNKNOWN|outcome.* is unknown/.test(call.error ?? "");
  const abandoned = client.sessions.filter(({ closed }) => closed && contains(call, closed));
  const attempts = abandoned.filter((session) => !wasHeld(session)).length + (call.error ? 1 : 0);
  return Array(attempts).fill(wasRunning || isUnknown ? Infinity : call.ended + EXCHANGED_MS);
}

function checkOrder({ client, messages }: Subscriber): Violation[] {
  const latest = new Map<string, number>();
  for (const { stream, number } of messages) {
    const previous = latest.get(stream) ?? -1;
    if (number <= previous) {
      const text = `${client.name} got message ${number} after ${previous} (${stream})`;
      return [{ rule: "message order", text }];
    }
    latest.set(stream, number);
  }
  return [];
}

/** Another fault may close the connection, after which the client sends the write again. */
function checkSlowCommand({ faults, slowCommandRuns }: History): Violation[] {
  if (slowCommandRuns === undefined || slowCommandRuns === 1 || faults.length > 1) return [];
  return [{ rule: "repeated write", text: `the slow write ran ${slowCommandRuns} times` }];
}
