// Each rule of the whole-system test's checker accepts a good history, and rejects one with its fault.
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import type { Call } from "../../../bench/client-failover/one-url/checker.ts";
import { judge } from "../../whole-system/checker/judge.ts";
import { RULES, type Rule } from "../../whole-system/checker/violation.ts";
import {
  type Client,
  emptyHistory,
  type Fault,
  type History,
  type Session,
} from "../../whole-system/history.ts";

const s = (seconds: number) => seconds * 1000;
/** The observations are made twice a second for a minute. The fault lasts from second 5 to 25. */
const TIMES = Array.from({ length: 120 }, (_, i) => i * 500);
const between = (from: number, to: number) => (at: number) => at > s(from) && at < s(to);

function fault(kind: Fault["kind"], member: number, more: Partial<Fault> = {}): Fault {
  const times = { announced: s(5), began: s(5.05), ended: s(25) };
  return { kind, member, peers: [], isolates: false, costly: [times], ...times, ...more };
}

function client(route: Client["route"], sessions: Session[] = [{ opened: 0 }]): Client {
  return { name: route, route, successes: [...TIMES], errors: [], sessions };
}

/** The first member's disk hangs. That member steps aside, and everybody else goes on. */
function goodHistory(): History {
  const history = emptyHistory("strict", { maxMemoryMiB: 128, inFlightBudgetMiB: 32 });
  history.isReadBack = true;
  history.faults.push(fault("hung-disk", 0));
  history.clients.push(client("balancer"), client("direct"));
  for (const [index, member] of history.members.entries()) {
    const isAside = (at: number) => index === 0 && between(9, 26)(at);
    const sessions = index === 0 ? [{ opened: 0, closed: s(9) }, { opened: s(9) }] : undefined;
    member.subscriber = { client: client("direct", sessions), pongs: [...TIMES], messages: [] };
    history.subscribers.push(member.subscriber);
    for (const [number, at] of TIMES.entries()) {
      const times = { began: at, ended: at + 10 };
      const fails = index === 0 && between(5, 25)(at);
      member.probes.push({ ...times, ...(fails && { error: "no reply" }) });
      member.readiness.push({ ...times, text: isAside(at) ? "stepped aside" : "ready" });
      member.verdicts.push({ ...times, text: between(9, 30)(at) ? "degraded" : "healthy" });
      member.published.push(at);
      for (const from of [0, 1, 2]) {
        member.subscriber.messages.push({ at, from, stream: `${from}`, number });
      }
    }
    member.peakMemoryMiB = 700;
  }
  return history;
}

function remove<Item>(items: Item[], test: (item: Item) => boolean): void {
  items.splice(0, items.length, ...items.filter((item) => !test(item)));
}

const silence = ({ successes }: Client, from: number, to: number) =>
  remove(successes, between(from, to));

const deafen = (history: History, member: number, sender: number) =>
  remove(
    history.members[member]!.subscriber!.messages,
    ({ at, from }) => from === sender && between(5, 25)(at),
  );

function call(command: Call["command"], value: string | null, from: number, to = from): Call {
  return { command, key: "key", value, began: s(from), ended: s(to) };
}

/** Adds a client whose first connection, to the first member, closes at second 8. */
function addCalls(history: History, ...calls: Call[]): void {
  const sessions = [{ opened: 0, closed: s(8), member: 0 }, { opened: s(8) }];
  history.workloads.push({ clients: [{ client: client("sentinel", sessions), calls }] });
}

/** The write of 1 is abandoned at the first member, and reappears after a later write. */
const lateWrite = (history: History, overwrittenAt: number) =>
  addCalls(
    history,
    call("SET", "1", 6, 8.1),
    call("SET", "2", overwrittenAt),
    call("GET", "1", 30),
  );

const BROKEN: Record<Rule, (history: History) => unknown> = {
  progress: ({ clients }) => silence(clients[0]!, 6, 16.6),
  answers: ({ members }) => remove(members[1]!.probes, ({ began }) => began > s(24)),
  recovery: ({ clients }) => silence(clients[1]!, 6, 56),
  // One answer is enough, because a member may alternate.
  readiness: ({ members }) =>
    members[0]!.readiness.push({ began: s(17), ended: s(17), text: "ready" }),
  "closed subscribers": ({ members }) => {
    members[0]!.subscriber!.client.sessions.splice(0, 2, { opened: 0 });
  },
  "delivered messages": (history) => deafen(history, 1, 2),
  "false Healthy": ({ members }) =>
    members[2]!.verdicts.unshift({ began: s(16), ended: s(16), text: "healthy" }),
  "Healthy again": ({ members }) =>
    members[2]!.verdicts.push({ began: s(85), ended: s(85), text: "catching-up" }),
  "wrong bytes": ({ wrongBytes }) => wrongBytes.push("a value differs"),
  "message order": ({ subscribers }) =>
    subscribers[0]!.messages.push(subscribers[0]!.messages.at(-1)!),
  "undone write": (history) => lateWrite(history, 15),
  "lost job": (history) => addCalls(history, call("LPUSH", "job", 9), call("RPOP", null, 30)),
  "repeated write": (history) => Object.assign(history, { slowCommandRuns: 2 }),
  memory: ({ members }) => Object.assign(members[1]!, { peakMemoryMiB: 820 }),
};

function rulesBrokenBy(change: (history: History) => unknown): Rule[] {
  const history = goodHistory();
  change(history);
  return judge(history).violations.map(({ rule }) => rule);
}

it("a good history passes", () => {
  expect(judge(goodHistory())).toEqual({ result: "passed", violations: [] });
});

it.each(Object.keys(RULES) as Rule[])("the rule '%s' alone finds its fault", (rule) => {
  const history = goodHistory();
  BROKEN[rule](history);
  expect(judge(history)).toMatchObject({ result: "failed", violations: [{ rule }] });
});

it("a round fails if the data could not be read back", () => {
  expect(rulesBrokenBy((history) => Object.assign(history, { isReadBack: false }))).toEqual([
    "recovery",
  ]);
});

describe("progress", () => {
  const withSecondFault = (second: Fault) =>
    rulesBrokenBy(({ faults, clients }) => {
      faults.push(second);
      silence(clients[0]!, 6, 24);
    });

  it("is not required while two members are harmed, or during a slow command", () => {
    expect(withSecondFault(fault("kill", 1))).toEqual([]);
    expect(withSecondFault(fault("broken-link", 1, { peers: [2] }))).toEqual([]);
    expect(withSecondFault(fault("slow-command", 1, { costly: [] }))).toEqual([]);
  });

  it("is required if both faults can be blamed on one member, or if clients misbehave", () => {
    expect(withSecondFault(fault("broken-link", 1, { peers: [0] }))).toEqual(["progress"]);
    expect(withSecondFault(fault("stalled-clients", 1))).toEqual(["progress"]);
  });
});

it("a member may be ready without success while no other member serves", () => {
  const rules = rulesBrokenBy((history) => {
    BROKEN.readiness(history);
    for (const { probes } of history.members.slice(1)) {
      remove(probes, ({ began }) => between(8, 20)(began));
    }
  });
  expect(rules).toEqual([]);
});

it("a member may say Healthy for 10 s after the affected member has restarted", () => {
  const afterRestartOf = (member: number) =>
    rulesBrokenBy((history) => {
      BROKEN["false Healthy"](history);
      history.faults.push(fault("restart", member, { isolates: true, ended: s(8), costly: [] }));
    });
  expect([afterRestartOf(0), afterRestartOf(1)]).toEqual([[], ["false Healthy"]]);
});

it("a member that does not serve need not hear or be heard", () => {
  expect(rulesBrokenBy((history) => [deafen(history, 0, 1), deafen(history, 1, 0)])).toEqual([]);
});

describe("an abandoned write", () => {
  it("may run for a few seconds if its member could have passed it on", () => {
    expect(rulesBrokenBy((history) => lateWrite(history, 10))).toEqual([]);
  });

  it.each(["outage", "freeze"] as const)(
    "must not run if an %s kept it from its member",
    (kind) => {
      const rules = rulesBrokenBy((history) => {
        history.faults[0] = fault(kind, 0);
        lateWrite(history, 10);
      });
      expect(rules).toEqual(["undone write"]);
    },
  );

  it("may run at any time if it was running when a fault began", () => {
    const calls = [call("SET", "1", 5, 8.1), call("SET", "2", 20), call("GET", "1", 30)];
    expect(rulesBrokenBy((history) => addCalls(history, ...calls))).toEqual([]);
  });
});

it("each abandoned attempt of a pop may take one job", () => {
  const withPushes = (...jobs: string[]) =>
    rulesBrokenBy((history) =>
      addCalls(history, ...jobs.map((job) => call("LPUSH", job, 1)), call("RPOP", null, 6, 9)),
    );
  expect([withPushes("a"), withPushes("a", "b")]).toEqual([[], ["lost job"]]);
});

it("a failed write may be read and then disappear only in a ring", () => {
  const failed = (value: string, at: number) => ({ ...call("SET", value, at), error: "no quorum" });
  const calls = [call("SET", "1", 1), failed("2", 9), call("GET", "2", 10), call("GET", "1", 11)];
  const inMode = (mode: string) =>
    rulesBrokenBy((history) => addCalls(Object.assign(history, { mode }), ...calls));
  expect([inMode("strict"), inMode("ring")]).toEqual([["undone write"], []]);
});

it("a stall of the machine makes a round inconclusive, unless it cannot explain the violation", () => {
  const resultWith = (change: (history: History) => unknown) => {
    const history = goodHistory();
    history.stalls.push({ began: s(7), ended: s(9) });
    change(history);
    return judge(history).result;
  };
  expect([() => {}, BROKEN.progress, BROKEN["wrong bytes"]].map(resultWith)).toEqual([
    "inconclusive",
    "inconclusive",
    "failed",
  ]);
});

it("an overload of the machine explains a missed time limit, but no hang and no lost data", () => {
  const resultWith = (change: (history: History) => unknown) => {
    const history = goodHistory();
    history.overloads.push({ began: s(7), ended: s(10) });
    change(history);
    return judge(history).result;
  };
  const changes = [() => {}, BROKEN.progress, BROKEN.answers, BROKEN["undone write"]];
  expect(changes.map(resultWith)).toEqual(["passed", "inconclusive", "failed", "failed"]);
});

it("the test and its checker share no code with the product", () => {
  const files = readdirSync("test/whole-system", { recursive: true, encoding: "utf8" });
  const importing = files
    .filter((file) => file.endsWith(".ts"))
    .filter((file) =>
      /from ".*\/(src|dist)\//.test(readFileSync(`test/whole-system/${file}`, "utf8")),
    );
  expect(files).not.toEqual([]);
  expect(importing).toEqual([]);
});
