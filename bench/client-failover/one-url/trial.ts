// Causes one fault in a cluster of three members while stock clients use it, and reports what each
// client saw. The benchmark and the tests supply the cluster.

import { setTimeout as sleep } from "node:timers/promises";
import { type Call, findViolations, type Violation } from "./checker.ts";
import { connector, type Library, type Route } from "./connections.ts";
import type { PeerRelays } from "./peer-relays.ts";
import { KEYS, User, WORKLOADS } from "./user.ts";

export interface Member {
  signal(name: "SIGTERM" | "SIGKILL" | "SIGSTOP" | "SIGCONT"): void;
  /** Waits until the process has exited, and starts it again. */
  startAgain(): Promise<void>;
  ready(): Promise<void>;
}

export interface Setup {
  /** The checkout that has the client libraries. */
  readonly root: string;
  readonly members: readonly Member[];
  readonly relays: PeerRelays;
  /** The URL of HAProxy. */
  readonly url: string;
  readonly clients: readonly Client[];
  /** The pause between the steps of a user, in ms. */
  readonly pauseMs: number;
}

export interface Client {
  readonly library: Library;
  readonly route: Route;
  /** The number of users for each workload. With three, HAProxy gives every member one. */
  readonly users: number;
}

export const FAULTS = ["restart", "kill", "freeze", "cut"] as const;
export interface Fault {
  readonly kind: (typeof FAULTS)[number];
  /** The member that fails. A rolling restart begins with it. */
  readonly of: "leader" | "follower";
  /** Begins the fault while no call is running, so that the checker exempts none. */
  readonly isBetweenCalls?: boolean;
}

export interface Seen {
  readonly client: Client;
  /** False if a user did not work again while the member was away, or could not finish. */
  readonly hasRecovered: boolean;
  /** The longest time for which a user had no successful call, in ms. */
  readonly stallMs: number;
  readonly calls: number;
  readonly failures: readonly Call[];
  readonly violations: readonly Violation[];
}

/** A freeze or cut lasts until all users work again, but at least this long, in ms. */
const MIN_FAULT_MS = 4000;
/** The timeout for all users to make progress, in ms. */
const PROGRESS_MS = 20_000;

export async function runTrial(setup: Setup, fault: Fault): Promise<Seen[]> {
  const leader = await untilBalanced(setup);
  const first = setup.members.find((member) => (member === leader) === (fault.of === "leader"))!;
  const groups = setup.clients.map((client) => ({ client, users: [] as User[] }));
  const all = () => groups.flatMap(({ users }) => users);
  const stuck = new Set<User>();
  const until = async (isThere: (user: User) => boolean) => {
    const deadline = performance.now() + PROGRESS_MS;
    while (!all().every(isThere) && performance.now() < deadline) await sleep(20);
    for (const user of all()) if (!isThere(user)) stuck.add(user);
  };
  const progress = (steps: number) => {
    const before = new Map(all().map((user) => [user, user.steps]));
    return until((user) => user.steps >= before.get(user)! + steps);
  };
  try {
    for (const { client, users } of groups) await startUsers(setup, client, users);
    await progress(KEYS);
    if (fault.isBetweenCalls) {
      for (const user of all()) user.mustWait = true;
      await until(({ isWaiting }) => isWaiting);
      for (const user of all()) user.mustWait = false;
    }
    const faults = await cause(setup, fault, first, () => progress(2));
    const repairedAt = performance.now();
    // The Sentinel client of node-redis repeats its running calls whenever the leader changes, so a
    // handover or an unplanned election is a fault of its own. A stuck call is never exempt.
    const isStuck = (at: number) =>
      (fault.kind === "freeze" || fault.kind === "cut") && faults[0]! <= at && at <= repairedAt;
    const faultsOf = (user: User) => [...faults, ...user.switches.filter((at) => !isStuck(at))];
    // A member that has taken a new write has also passed on the commands that it still held.
    await untilBalanced(setup);
    await progress(KEYS);
    for (const user of all()) user.finish();
    await until(({ isDone }) => isDone);
    return groups.map(({ client, users }) => {
      const calls = users.flatMap((user) => user.calls);
      return {
        client,
        hasRecovered: !users.some((user) => stuck.has(user)),
        stallMs: Math.max(...users.map((user) => longestStall(user.calls, faults[0]!))),
        calls: calls.length,
        failures: calls.filter(({ error }) => error !== undefined),
        violations: users.flatMap((user) => findViolations(user.calls, faultsOf(user))),
      };
    });
  } finally {
    for (const user of all()) user.close();
  }
}

/** Connects one user after the other, so that HAProxy assigns them to the members in turn. */
async function startUsers({ root, pauseMs }: Setup, client: Client, users: User[]): Promise<void> {
  const connect = connector(root, client.library, client.route);
  for (const workload of WORKLOADS) {
    for (let i = 0; i < client.users; i++) {
      const connection = await connect();
      const user = new User(`${client.library}:${workload}:${crypto.randomUUID()}`, connection);
      users.push(user);
      await connection.call("PING");
      void user.run(workload, pauseMs);
    }
  }
}

/** Causes the fault and repairs it. Returns the times at which a member began to fail. */
async function cause(
  { members, relays }: Setup,
  { kind }: Fault,
  first: Member,
  recovery: () => Promise<void>,
): Promise<number[]> {
  const began: number[] = [];
  const others = kind === "restart" ? members.filter((member) => member !== first) : [];
  for (const member of [first, ...others]) {
    if (kind === "cut") relays.cut(members.indexOf(member));
    else member.signal(({ restart: "SIGTERM", kill: "SIGKILL", freeze: "SIGSTOP" } as const)[kind]);
    began.push(performance.now());
    if (kind === "kill") await recovery();
    else if (kind !== "restart") await Promise.all([recovery(), sleep(MIN_FAULT_MS)]);

    if (kind === "cut") relays.heal();
    else if (kind === "freeze") member.signal("SIGCONT");
    else await member.startAgain();
    for (const each of members) await each.ready();
  }
  return began;
}

/** Waits until a write through HAProxy has succeeded at every member. Returns the leader. */
async function untilBalanced({ root, url, members }: Setup): Promise<Member> {
  const connect = connector(root, "ioredis-6", { url });
  const ports = new Set<string | undefined>();
  const deadline = performance.now() + PROGRESS_MS;
  let status: unknown;
  while (performance.now() < deadline) {
    const { call, close } = await connect();
    try {
      await call("SET", "probe", "1");
      ports.add(/tcp_port:(\d+)/.exec(`${await call("INFO", "server")}`)?.[1]);
      status = await call("RINGLET", "GROUP", "STATUS", "strict");
    } catch (error) {
      status = error;
    } finally {
      close();
    }
    const leader = members[Number(/leader: dc1\/r(\d)/.exec(`${status}`)?.[1]) - 1];
    if (ports.size === members.length && leader !== undefined) return leader;
    await sleep(50);
  }
  throw new Error(`HAProxy uses ${ports.size} members, and the last reply was: ${status}`);
}

function longestStall(calls: readonly Call[], since: number): number {
  const successes = calls.filter(({ error, ended }) => error === undefined && ended > since);
  const times = [since, ...successes.map(({ ended }) => ended)];
  return Math.max(0, ...times.slice(1).map((at, i) => at - times[i]!));
}
