// Measures gossip traffic, dissemination time and failure detection time. It runs only the
// membership state machines, in simulated time, so the results are the same on every machine.
// Messages take 1 to 20 ms.

import type { MemberWorldOptions, MemberWorld as World } from "../dist/sim/sim.js";
import type { BenchOptions } from "./options.ts";
import { quantile } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { load } from "./unexported.ts";

const { MemberWorld } = await load<typeof import("../dist/sim/sim.js")>("sim/sim.js");

const NOT_MET_AFTER_MS = 60_000;
const HOUR_MS = 3_600_000;
/** The time that newly started members need to reach a steady state, in ms. */
const SETTLE_MS = 3000;

interface Spread {
  readonly members: number;
  readonly loss: number;
  readonly changes: number;
  readonly goalMs?: number;
}

const SPREADS: readonly Spread[] = [
  { members: 3, loss: 0, changes: 1000, goalMs: 1000 },
  { members: 5, loss: 0, changes: 1000, goalMs: 1000 },
  { members: 8, loss: 0, changes: 1000, goalMs: 1000 },
  { members: 8, loss: 0.1, changes: 1000 },
  { members: 128, loss: 0.1, changes: 300, goalMs: 1200 },
];
/** The sizes of the idle clusters, and how long their traffic is counted, in ms. */
const AT_REST = { members: [8, 32, 128, 1024], forMs: 10_000, goal: 1.2 };
const CRASHES = { members: [8, 32, 128], found: 4000, goals: { median: 2500, p99: 5000 } };
const PAUSES = { members: 8, count: 1000, forMs: 2000, loss: 0.01 };
const FALSE = { members: 8, memberHours: 100, loss: 0.01 };

export function gossipBench(
  { quick }: Pick<BenchOptions, "quick">,
  say: (line: string) => void,
): BenchSection {
  /** Scales the number of samples. */
  const part = quick ? 0.1 : 1;
  const goals: Goal[] = [];
  const limit = (what: string, value: number, most: number, unit: string): string => {
    const shown = `${value.toFixed(unit === "" ? 2 : 0)} ${unit}`.trim();
    const goal = { what, value: shown, limit: `≤ ${most} ${unit}`.trim(), met: value <= most };
    goals.push(goal);
    return goalCell(goal);
  };

  say("gossip: time until all members know of a change");
  const spreads = SPREADS.map(({ members, loss, changes, goalMs }) => {
    const times = spreadTimes({ members, loss }, Math.ceil(changes * part));
    const [median, p99] = [quantile(times, 0.5), quantile(times, 0.99)];
    const what = `a change is known to all of ${members} members, ${percent(loss)} lost, p99`;
    const goal = goalMs === undefined ? "-" : limit(what, p99, goalMs, "ms");
    return [`${members}, ${percent(loss)} lost`, ...[median, p99].map(whole), goal];
  });

  say("gossip: traffic while idle");
  const sizes = AT_REST.members;
  const rates = sizes.map(bytesAtRest);
  const least = Math.min(...rates.map(({ bytes }) => bytes));
  const most = Math.max(...rates.map(({ bytes }) => bytes));
  limit(
    `bytes sent by an idle member, ratio of the highest to the lowest from ${sizes[0]} to ${sizes.at(-1)} members`,
    ...([most / least, AT_REST.goal, ""] as const),
  );

  say("gossip: time to detect a dead member");
  const crashes = CRASHES.members.map((members) => {
    const times = crashTimes(members, Math.ceil((CRASHES.found * part) / members));
    const [median, p99] = [quantile(times, 0.5), quantile(times, 0.99)];
    const what = `time to detect a dead member among ${members}`;
    return [
      ...[
        String(members),
        whole(median),
        limit(`${what}, median`, median, CRASHES.goals.median, "ms"),
      ],
      ...[whole(p99), limit(`${what}, p99`, p99, CRASHES.goals.p99, "ms")],
    ];
  });

  say("gossip: false detections");
  const pauses = Math.ceil(PAUSES.count * part);
  const paused = heldForDeadWhenPaused(pauses);
  const hours = FALSE.memberHours * part;
  const wrong = heldForDead(hours);
  limit(`members falsely reported dead after a pause of ${PAUSES.forMs} ms`, paused, 0, "");

  return {
    goals,
    tables: [
      {
        title: "A change is known to all members, ms",
        columns: ["members", "median", "p99", "goal"],
        rows: spreads,
      },
      {
        title: "Traffic of an idle member per second",
        columns: ["members", "bytes", "messages"],
        rows: rates.map(({ bytes, messages }, i) => [
          ...[String(sizes[i]), whole(bytes), messages.toFixed(1)],
        ]),
      },
      {
        title: "Time until another member detects a dead member, ms",
        columns: ["members", "median", "goal", "p99", "goal"],
        rows: crashes,
      },
      {
        title: "Live members that are falsely reported dead",
        columns: ["", "times", "reported dead by another member"],
        rows: [
          [
            `one of ${PAUSES.members} is paused for ${PAUSES.forMs} ms`,
            String(pauses),
            String(paused),
          ],
          [`member-hours, ${percent(FALSE.loss)} lost`, whole(hours), String(wrong)],
        ],
      },
    ],
    notes: [
      "Simulated with the default settings (--member-gossip-ms 200, --member-probe-ms 1000, --member-fanout sqrt): only the state machines of src/members, without links. Each message takes 1 to 20 ms and is lost independently; on real links, lost packets cause delay instead. Byte counts include frame headers. In the runs with a dead member, 1 % of the messages are lost.",
    ],
  };
}

/** Returns a simulated cluster that has reached a steady state. */
function worldOf(options: MemberWorldOptions): World {
  const world = new MemberWorld(options);
  world.run(SETTLE_MS);
  return world;
}

function spreadTimes(
  { members, loss }: Pick<Spread, "members" | "loss">,
  changes: number,
): number[] {
  const world = worldOf({ seed: `spread ${members} ${loss}`, members, loss });
  return Array.from({ length: changes }, (_, change) => {
    const writer = world.members[(change * 7) % members]!;
    const epoch = `epoch ${change}`;
    world.let(writer.index, ({ table }, { wallMs }) => table.say({ epoch }, wallMs));
    const began = world.nowMs;
    const lacking = [...world.members];
    world.run(NOT_MET_AFTER_MS, () => {
      while (lacking.at(-1)?.membership.table.get(writer.id)?.epoch === epoch) lacking.pop();
      return lacking.length === 0;
    });
    const took = world.nowMs - began;
    // Start the next change at a different phase of the gossip round.
    world.run(100 + ((change * 37) % 200));
    return took;
  });
}

function bytesAtRest(members: number): { readonly bytes: number; readonly messages: number } {
  const world = worldOf({ seed: "rest", members });
  const sent = () => ({
    bytes: world.members.reduce((sum, { sentBytes }) => sum + sentBytes, 0),
    messages: world.members.reduce((sum, { sentMessages }) => sum + sentMessages, 0),
  });
  const before = sent();
  world.run(AT_REST.forMs);
  const after = sent();
  const perSecond = (count: number) => (count * 1000) / AT_REST.forMs / members;
  return {
    bytes: perSecond(after.bytes - before.bytes),
    messages: perSecond(after.messages - before.messages),
  };
}

/** Returns how long each surviving member takes to declare a crashed member dead. */
function crashTimes(members: number, crashes: number): number[] {
  const times: number[] = [];
  for (let crash = 0; crash < crashes; crash++) {
    let died = Number.POSITIVE_INFINITY;
    let world: World | undefined;
    world = new MemberWorld({
      seed: `crash ${members} ${crash}`,
      members,
      loss: 0.01,
      onHealth: ({ of, health }) => {
        if (health === "dead" && of === 0) times.push(world!.nowMs - died);
      },
    });
    world.run(SETTLE_MS + ((crash * 130) % 1000));
    died = world.nowMs;
    world.crash(0);
    const found = times.length + members - 1;
    if (!world.run(NOT_MET_AFTER_MS, () => times.length >= found)) times.push(NOT_MET_AFTER_MS);
  }
  return times;
}

function heldForDeadWhenPaused(pauses: number): number {
  let dead = 0;
  const { members, loss, forMs } = PAUSES;
  const world = new MemberWorld({
    seed: "pauses",
    members,
    loss,
    onHealth: ({ health }) => {
      if (health === "dead") dead++;
    },
  });
  for (let pause = 0; pause < pauses; pause++) {
    world.run(SETTLE_MS + 7000 + ((pause * 130) % 1000));
    world.pause(pause % members, forMs);
  }
  world.run(SETTLE_MS);
  return dead;
}

function heldForDead(memberHours: number): number {
  let dead = 0;
  const { members, loss } = FALSE;
  const world = new MemberWorld({
    seed: "false",
    members,
    loss,
    onHealth: ({ health }) => {
      if (health === "dead") dead++;
    },
  });
  world.run((memberHours * HOUR_MS) / members);
  return dead;
}

const whole = (value: number): string => value.toFixed(0);
const percent = (share: number): string => `${share * 100} %`;
