// Describes a round for the reader of a failure: the faults and all observations in order of time.
import { gapsIn, lengthOf, spanOf } from "./checker/intervals.ts";
import { seconds } from "./checker/violation.ts";
import type { Client, History, Interval, MemberHistory } from "./history.ts";

/** Shorter waits of a client are not listed. */
const LISTED_WAIT_MS = 3000;
const MAX_TEXT_LENGTH = 200;

type Event = readonly [at: number, text: string];

/** Each line begins with the seconds since the first fault, and the time of day of the logs. */
export function timelineOf(history: History): string[] {
  const { faults, stalls, overloads, members, clients } = history;
  const events: Event[] = [
    ...faults.flatMap(({ kind, member, peers, began, ended }): Event[] => {
      const fault = `${kind} at member ${[member, ...peers].map((index) => index + 1).join(" with ")}`;
      return [
        [began, `FAULT: ${fault}`],
        [ended, `REPAIR: ${fault}`],
      ];
    }),
    ...stalls.map(
      (stall): Event => [stall.began, `STALL of the machine: ${seconds(lengthOf(stall))}`],
    ),
    ...overloads.map(
      (load): Event => [load.began, `OVERLOAD of the machine: ${seconds(lengthOf(load))}`],
    ),
    ...members.flatMap((member, index) =>
      eventsOfMember(member).map(([at, text]): Event => [at, `member ${index + 1}: ${text}`]),
    ),
    ...clients.flatMap((client) =>
      eventsOfClient(client).map(([at, text]): Event => [at, `${client.name}: ${text}`]),
    ),
  ].sort(([one], [other]) => one - other);
  const origin = faults.length === 0 ? (events[0]?.[0] ?? 0) : spanOf(faults).began;
  return events.map(([at, text]) => {
    const time = new Date(performance.timeOrigin + at).toISOString().slice(11, -1);
    return `${seconds(at - origin).padStart(8)}  ${time}  ${text.slice(0, MAX_TEXT_LENGTH)}`;
  });
}

function eventsOfMember({ probes, readiness, verdicts, incidents }: MemberHistory): Event[] {
  const changesOf = <Item extends Interval>(items: Item[], textOf: (item: Item) => string) =>
    changes(items.map((item): Event => [item.began, textOf(item)]));
  return [
    ...changesOf(probes, ({ error }) => `probe: ${error ?? "OK"}`),
    ...changesOf(readiness, ({ text }) => `/readyz: ${text ?? "no answer"}`),
    ...changesOf(verdicts, ({ text }) => `status: ${text ?? "no answer"}`),
    ...incidents.map(({ at, text }): Event => [at, text]),
  ];
}

function eventsOfClient({ successes, errors, sessions }: Client): Event[] {
  const whole = { began: successes[0] ?? 0, ended: successes.at(-1) ?? 0 };
  return [
    ...gapsIn(whole, successes)
      .filter((gap) => lengthOf(gap) >= LISTED_WAIT_MS)
      .map((gap): Event => [gap.began, `no success for the next ${seconds(lengthOf(gap))}`]),
    ...changes(errors.map(({ at, text }) => [at, `error: ${text}`])),
    ...sessions.slice(0, -1).map(({ member, closed }, index): Event => {
      const [from, to] = [member, sessions[index + 1]!.member].map((m) => (m ?? -1) + 1 || "?");
      return [closed!, `disconnected from member ${from}, and continues at ${to}`];
    }),
  ];
}

/** Omits each event that differs from the previous one only in its numbers. */
function changes(events: Event[]): Event[] {
  const shapeOf = (event: Event | undefined) => event?.[1].replace(/\d+/g, "");
  return events
    .sort(([one], [other]) => one - other)
    .filter((event, index) => shapeOf(event) !== shapeOf(events[index - 1]));
}
