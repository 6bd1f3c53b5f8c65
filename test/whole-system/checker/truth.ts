// Checks that readiness, status and open subscriptions tell the truth about the members.
import type { Fault, History, Interval, MemberHistory, Probe } from "../history.ts";
import { contains, gapsIn, lengthOf, longestGap, overlap, spanOf, without } from "./intervals.ts";
import { seconds, type Violation } from "./violation.ts";

/** The time that a member has to notice a fault. */
const NOTICE_MS = 10_000;
/** A member serves while its probes succeed at least this often. */
const MAX_SERVING_GAP_MS = 2500;
/** Status reports slow writes for up to 20 s after their end, and a member may have to catch up. */
export const HEALTHY_AGAIN_MS = 60_000;
/** The step by which a window of NOTICE_MS moves through a longer interval. */
const WINDOW_STEP_MS = 500;

export function checkTruth(history: History): Violation[] {
  return history.members.flatMap((member, index) => [
    ...checkFailingMember(history, member, index),
    ...checkDelivery(history, member, index),
    ...checkVerdicts(history.faults, member, index),
  ]);
}

function checkFailingMember(history: History, member: MemberHistory, index: number): Violation[] {
  const hasServingPeer = (at: number) =>
    history.members.some((other) => other !== member && serves(other, windowUntil(at)));
  // A member that cannot run or reach its clients cannot close them. Nor can a member act while it
  // runs a slow command, which it continues after a freeze although its client has left.
  const isSlow = ({ kind }: Fault) => kind === "slow-command";
  const isBusy = (fault: Fault) =>
    isSlow(fault) || (fault.kind === "freeze" && history.faults.some(isSlow));
  const isIsolated = (fault: Fault) => fault.isolates && fault.member === index;
  const meets = (at: number, test: (fault: Fault) => boolean) =>
    history.faults.some((fault) => test(fault) && overlap(fault, windowUntil(at)));

  return failingPeriods(member.probes).flatMap((period) => {
    const overdue = { began: period.began + NOTICE_MS, ended: period.ended };
    const isDue = (at: number) => contains(overdue, at) && hasServingPeer(at) && !meets(at, isBusy);
    const failed = (at: number) => `its probes had failed for ${seconds(at - period.began)}`;
    const violations: Violation[] = [];
    const ready = member.readiness.find(
      ({ began, ended, text }) => text === "ready" && isDue(began) && ended <= period.ended,
    );
    if (ready !== undefined) {
      const text = `member ${index + 1} was ready when ${failed(ready.began)}`;
      violations.push({ rule: "readiness", text });
    }
    // A later connection may stay longer, because the delay between closings grows.
    const session = member.subscriber?.client.sessions.findLast((s) => s.opened < period.began);
    const isOpen = (at: number) => session !== undefined && (session.closed ?? Infinity) > at;
    const open = member.subscriber?.pongs.find(
      (at) => isOpen(at) && isDue(at) && !meets(at, isIsolated),
    );
    if (open !== undefined) {
      const text = `member ${index + 1} still had its subscriber when ${failed(open)}`;
      violations.push({ rule: "closed subscribers", text });
    }
    return violations;
  });
}

/** Returns the intervals in which all probes that began have failed. */
function failingPeriods(probes: readonly Probe[]): Interval[] {
  const periods: Interval[] = [];
  let first: number | undefined;
  for (const { began, error } of probes.toSorted((a, b) => a.began - b.began)) {
    if (error === undefined) {
      first = undefined;
      continue;
    }
    if (first !== undefined) periods.pop();
    first ??= began;
    periods.push({ began: first, ended: began });
  }
  return periods;
}

const windowUntil = (at: number): Interval => ({ began: at - NOTICE_MS, ended: at });

function serves({ probes }: MemberHistory, window: Interval): boolean {
  const isQuick = (probe: Probe) => lengthOf(probe) <= MAX_SERVING_GAP_MS;
  const successes = probes.filter((probe) => probe.error === undefined && isQuick(probe));
  return isRegular(
    window,
    successes.map(({ ended }) => ended),
  );
}

const isRegular = (window: Interval, times: readonly number[]): boolean =>
  longestGap(window, times) <= MAX_SERVING_GAP_MS;

function checkDelivery({ members, faults }: History, member: MemberHistory, index: number) {
  const { subscriber } = member;
  if (subscriber === undefined) return [];
  const whole = { began: spanOf(faults).began, ended: subscriber.pongs.at(-1) ?? 0 };
  return members.flatMap((sender, from): Violation[] => {
    const heard = subscriber.messages
      .filter((message) => message.from === from)
      .map(({ at }) => at);
    const shouldHear = (window: Interval) =>
      serves(member, window) &&
      serves(sender, window) &&
      isRegular(window, subscriber.pongs) &&
      isRegular(window, sender.published);
    const silence = gapsIn(whole, heard).find((gap) => windowsIn(gap).some(shouldHear));
    if (silence === undefined) return [];
    const text = `the subscriber of member ${index + 1} heard nothing from member ${from + 1} for ${seconds(lengthOf(silence))}`;
    return [{ rule: "delivered messages", text }];
  });
}

function windowsIn({ began, ended }: Interval): Interval[] {
  const windows: Interval[] = [];
  for (let at = began + NOTICE_MS; at < ended; at += WINDOW_STEP_MS) windows.push(windowUntil(at));
  return windows;
}

function checkVerdicts(faults: readonly Fault[], member: MemberHistory, index: number) {
  const healthy = member.verdicts.filter(({ text }) => text === "healthy");
  const violations: Violation[] = [];
  for (const fault of faults) {
    // A member that returns, or has run a slow command, needs its own time to notice a fault.
    const affected = [fault.member, ...fault.peers];
    const absences = faults.filter(
      (other) =>
        other !== fault &&
        (other.kind === "slow-command" || (other.isolates && affected.includes(other.member))),
    );
    const lasting = fault.costly.flatMap((interval) => without(interval, absences));
    const answer = healthy.find(({ began, ended }) =>
      lasting.some((interval) => began >= interval.began + NOTICE_MS && ended < interval.ended),
    );
    if (answer === undefined) continue;
    const text = `member ${index + 1} said Healthy ${seconds(answer.began - fault.began)} into the ${fault.kind}`;
    violations.push({ rule: "false Healthy", text });
  }
  const last = member.verdicts.at(-1);
  if (last?.text !== "healthy") {
    const text = `member ${index + 1} said "${last?.text ?? "nothing"}" ${seconds((last?.ended ?? 0) - spanOf(faults).ended)} after the faults`;
    violations.push({ rule: "Healthy again", text });
  }
  return violations;
}
