// Checks that clients are served during the faults, and that everything recovers afterwards.
import type { Client, Fault, History, Interval } from "../history.ts";
import { gapsIn, lengthOf, spanOf, without } from "./intervals.ts";
import { seconds, type Violation } from "./violation.ts";

const MAX_STALL_MS = 10_000;
/** TCP's backoff can take as long as an outage itself, and a member must then catch up. */
export const RECOVERY_MS = 30_000;

export function checkProgress(history: History): Violation[] {
  const { began, ended } = spanOf(history.faults);
  const judged = { began, ended: ended + RECOVERY_MS };
  return history.clients
    .filter(({ route }) => route === "balancer")
    .flatMap((client) => {
      // The time after the last success belongs to the rule for the recovery.
      const whole = { ...judged, ended: Math.max(ended, ...client.successes) };
      const excused = excusedTimes(history.faults, client);
      const stalls = gapsIn(whole, client.successes).flatMap((gap) => without(gap, excused));
      const longest = Math.max(0, ...stalls.map(lengthOf));
      if (longest <= MAX_STALL_MS) return [];
      return [{ rule: "progress", text: `${client.name} had no success for ${seconds(longest)}` }];
    });
}

function excusedTimes(faults: readonly Fault[], client: Client): Interval[] {
  // Each fault has its own time limit.
  const excused: Interval[] = faults.map(({ announced, began }) => ({
    began: announced,
    ended: began,
  }));
  for (const fault of faults) {
    const delaysReplies = fault.kind === "stalled-clients" && client.hasLargeReplies;
    if (fault.kind === "slow-command" || delaysReplies) excused.push(fault);
  }
  const harmful = faults.filter(harmsMember);
  const isBlamed = (member: number) => harmful.every((fault) => blames(fault, member));
  if (![0, 1, 2].some(isBlamed)) {
    const began = Math.max(...harmful.map((fault) => fault.announced));
    excused.push({ began, ended: spanOf(harmful).ended + RECOVERY_MS });
  }
  return excused;
}

const harmsMember = ({ kind }: Fault): boolean =>
  kind !== "slow-command" && kind !== "stalled-clients" && kind !== "vanished-clients";

/** Returns true if the other two members are unharmed by a fault. A link has two ends to blame. */
const blames = ({ member, peers }: Fault, blamed: number): boolean =>
  member === blamed || (peers.length === 1 && peers[0] === blamed);

export function checkRecovery({ faults, members, clients }: History): Violation[] {
  const { ended } = spanOf(faults);
  const isInTime = (at: number) => at > ended && at <= ended + RECOVERY_MS;
  const late = `within ${seconds(RECOVERY_MS)} after the faults`;
  const violations: Violation[] = [];
  for (const [index, { probes, incidents }] of members.entries()) {
    const name = `member ${index + 1}`;
    for (const { text } of incidents) violations.push({ rule: "answers", text: `${name} ${text}` });
    if (probes.some(({ began, error }) => error === undefined && isInTime(began))) continue;
    const text = `${name} served no probe ${late}: ${probes.at(-1)?.error}`;
    violations.push({ rule: "answers", text });
  }
  for (const { name, successes, errors } of clients) {
    if (successes.some(isInTime)) continue;
    const text = `${name} had no success ${late}: ${errors.at(-1)?.text ?? "no reply"}`;
    violations.push({ rule: "recovery", text });
  }
  return violations;
}
