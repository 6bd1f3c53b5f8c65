/**
 * Simulates strict members without disks that are killed, stopped and restarted in random orders,
 * while some are cut off. It checks these rules:
 *
 * - The databases start empty only while no running member, reachable or not, has any of the log.
 * - The cluster needs an operator only if a member has the log, and several were killed.
 * - An acknowledged write is lost only after a log message or an operator's recovery.
 * - A rolling restart loses nothing, however soon each stop follows the previous one.
 */
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { SILENT } from "../../../src/base/logger.ts";
import type { Settings } from "../../../src/base/settings/settings.ts";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable } from "../../../src/engine/command-table.ts";
import { encodeRequest } from "../../../src/engine/kernel-driver.ts";
import type { GroupParts } from "../../../src/group/group.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { Random } from "../../../src/sim/random.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { Proposals } from "../../../src/strict/clients/proposals.ts";
import { proposalOf } from "../../../src/strict/clients/strict-driver.ts";
import { FULL_NAME, NAME } from "../../../src/strict/left-out.ts";
import { StrictMachine } from "../../../src/strict/machine/machine.ts";
import { StrictMember } from "../../../src/strict/member.ts";

export interface RestartsOptions {
  /** A whole number. Consecutive seeds take the layouts in turn. */
  readonly seed: string;
  readonly makeKernel: () => KernelExports;
  /** Receives the members' log messages, and their starts and stops. */
  readonly print?: ((line: string) => void) | undefined;
}

export interface RestartsReport {
  readonly problems: readonly string[];
  readonly operations: number;
  readonly unanswered: number;
  /** How often each episode and each way out of an outage has occurred. */
  readonly faults: ReadonlyMap<string, number>;
}

export const LAYOUTS = [
  { nodes: 3, voters: 3 },
  { nodes: 2, voters: 2 },
  { nodes: 5, voters: 3 },
  { nodes: 5, voters: 5 },
  { nodes: 1, voters: 1 },
] as const;

const EPISODES = 4;
/** The default of --drain-timeout-ms, and the part of it for members that are not connected. */
const STOP = { timeoutMs: 10_000, absentMs: 1000 };
/** The longest time in which a process starts, in ms. */
const BOOT_MS = 700;
/** Longer than every wait after which the members could restart empty, in ms. */
const ABSENCE_MS = 9000;
const HEALING_MS = 20_000;
const CLIENT = { database: 0, protocol: 2, noTouch: false, reads: "newest" } as const;
const ADVICE = /\. Run `ringlet group recover --group strict` at (\w+)/;

const requestOf = (isRead: boolean, ...words: string[]) =>
  proposalOf(CLIENT, encodeRequest(words.map((word) => fromLatin1(word))), isRead);

interface Process {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly proposals: Proposals;
  isStopping: boolean;
}

export const runRestarts = (options: RestartsOptions): Promise<RestartsReport> =>
  new RestartsRun(options).run();

class RestartsRun {
  readonly #options: RestartsOptions;
  readonly #group: GroupWorld;
  readonly #random: Random;
  readonly #table = new CommandTable(commands, []);
  readonly #processes = new Map<string, Process>();
  readonly #problems: string[] = [];
  readonly #faults = new Map<string, number>();
  /** The values that were acknowledged since the last announced loss. */
  #acknowledged = new Set<string>();
  #isRolling = false;
  /** The number of members that the current episode has killed or stopped. */
  #killed = 0;
  #isWriting = true;
  #operations = 0;
  #answered = 0;

  constructor(options: RestartsOptions) {
    const { seed } = options;
    this.#options = options;
    this.#random = new Random(`restarts/${seed}`);
    this.#group = new GroupWorld({
      seed: `restarts/${seed}`,
      ...LAYOUTS[Number(seed) % LAYOUTS.length]!,
      kinds: [],
      durable: false,
      settings: { groupHeartbeatMs: 100, groupElectionMs: 400, requestTimeoutMs: 1000 },
      host: (parts) => this.#host(parts),
    });
  }

  async run(): Promise<RestartsReport> {
    const { world, nodes } = this.#group;
    this.#write();
    await this.#heal();
    for (let left = EPISODES; left > 0 && this.#problems.length === 0; left--) {
      await world.advance(this.#random.between(100, 600));
      this.#isRolling = nodes.length > 1 && this.#random.chance(0.35);
      this.#count(this.#isRolling ? "rolling restart" : "kills");
      await (this.#isRolling ? this.#roll() : this.#kill());
      await this.#heal();
      this.#isRolling = false;
      this.#killed = 0;
    }
    this.#isWriting = false;
    const problems = this.#problems;
    for (const { process, error } of world.failures) problems.push(`${process} threw: ${error}`);
    // #logged() depends on the wording of log messages, and must not stop working unnoticed.
    if (!this.#faults.has("founded")) problems.push("no member logged that it founded the group");
    const operations = this.#operations;
    return { problems, operations, unanswered: operations - this.#answered, faults: this.#faults };
  }

  #host(parts: GroupParts): StrictMember {
    const { self } = parts.links;
    const note = (text: string) => this.#logged(self, text);
    const error = (text: string, fields?: object) =>
      void this.#problems.push(`${self} logged: ${text} ${JSON.stringify(fields)}`);
    const log = { ...SILENT, info: note, warn: note, error };
    const machine = new StrictMachine({
      makeKernel: this.#options.makeKernel,
      table: this.#table,
      log,
      ceilingBytes: 2 ** 28,
      maxBulkBytes: 2 ** 20,
    });
    // A short log makes restarted members copy the state, and not only replay entries.
    const own = { name: NAME, fullName: FULL_NAME, store: undefined, maxLogBytes: 8192 };
    const member = new StrictMember({ ...parts, ...own, log, machine });
    const proposals = new Proposals({ member, machine, settings: parts.settings as Settings });
    this.#processes.set(self, { member, machine, proposals, isStopping: false });
    note("The process starts.");
    (parts.runtime as SimProcess).onKill(() => note("The process exits."));
    return member;
  }

  #at(node: GroupNode): Process | undefined {
    return node.isUp ? this.#processes.get(node.name) : undefined;
  }

  get #holders(): readonly GroupNode[] {
    return this.#group.nodes.filter((node) => this.#at(node)?.member.own.raft?.holdsLog === true);
  }

  #logged(name: string, text: string): void {
    this.#options.print?.(`${this.#nowMs} ${name}: ${text}`);
    const leads = this.#processes.get(name)!.member.own.raft?.role === "leader";
    if (text.startsWith("Founded the")) this.#beganEmpty(name, "founded");
    else if (text.includes(" restart empty") && leads) this.#beganEmpty(name, "restarted empty");
    else if (text.includes("which has every acknowledged write")) this.#count("resumed");
    else if (text.includes("Writes that only the restarted voters had are lost")) {
      this.#count("resumed at a stop");
      if (!this.#isRolling) this.#acknowledged = new Set();
    }
  }

  #beganEmpty(name: string, how: string): void {
    this.#count(how);
    for (const holder of this.#holders.filter((node) => node.name !== name)) {
      this.#problems.push(
        `${name} started empty at ${this.#nowMs}, while ${holder.name} had a log`,
      );
    }
    if (!this.#isRolling) this.#acknowledged = new Set();
  }

  /** Sends a write to a random member every few ms. */
  #write(): void {
    const { world, nodes } = this.#group;
    const random = this.#random.fork("writes");
    const send = () => {
      if (!this.#isWriting) return;
      world.schedule(random.between(1, 300), "plan", send);
      const node = random.pick(nodes);
      const process = this.#at(node);
      if (process === undefined) return;
      const value = `v${this.#operations++}`;
      const acknowledged = this.#acknowledged;
      node.process!.after(0, async () => {
        const reply = await process.proposals.perform(requestOf(false, "SADD", "values", value));
        if (!latin1(reply).startsWith(":")) return;
        this.#answered++;
        acknowledged.add(value);
      });
    };
    send();
  }

  /** Stops each member in order, at the latest when the previous one has just started. */
  async #roll(): Promise<void> {
    const { world, nodes } = this.#group;
    const random = this.#random;
    for (const node of random.shuffled(nodes)) {
      await this.#stop(node);
      const bootMs = random.between(1, BOOT_MS);
      world.schedule(bootMs, "plan", () => start(node));
      await world.advance(random.pick([0, bootMs, bootMs + 5, bootMs + 200]));
    }
    await world.advance(BOOT_MS);
  }

  /** Kills or stops members in a random order. One member may be cut off or frozen meanwhile. */
  async #kill(): Promise<void> {
    const { world, nodes } = this.#group;
    const random = this.#random;
    const absent = nodes.length > 1 && random.chance(0.4) ? random.pick(nodes) : undefined;
    const others = nodes.filter((node) => node !== absent);
    const isFrozen = random.chance(0.3);
    if (isFrozen) absent?.process?.pause();
    else if (absent !== undefined) this.#group.partition([absent], others);
    const chosen = random.shuffled(others).slice(random.pick([0, 0, 0, 1]));
    this.#killed = chosen.length;
    // The first members fail at once. If they then meet the last one, they learn of the old log.
    const together = random.pick([0, chosen.length, chosen.length - 1, chosen.length - 1]);
    for (const [at, node] of chosen.entries()) {
      const isOrderly = at >= together && random.chance(0.25);
      if (isOrderly) await this.#stop(node);
      else node.crash();
      world.schedule(random.between(1, BOOT_MS), "plan", () => start(node));
      if (at + 1 >= together) await world.advance(random.pick([0, 20, 400, 900, 1500]));
    }
    await world.advance(absent === undefined ? BOOT_MS : ABSENCE_MS);
    if (isFrozen) absent?.process?.resume();
  }

  /** Takes the steps of ServedNode.stepDown(). */
  async #stop(node: GroupNode): Promise<void> {
    const process = this.#at(node)!;
    const { own } = process.member;
    process.isStopping = true;
    this.#logged(node.name, "The process gets SIGTERM.");
    const standingOf = (name: string) =>
      this.#processes.get(name)!.isStopping ? "stopping" : "serving";
    const stepDown = () =>
      own.stepDown({ reason: "a stop", timeoutMs: 1000, isStopping: true, standingOf });
    let isDone = false;
    void Promise.all([stepDown(), own.lastCopy.wait({ ...STOP, standingOf })?.then(stepDown)]).then(
      () => {
        isDone = true;
      },
    );
    if (!(await this.#group.world.until(() => isDone, 2 * STOP.timeoutMs))) {
      this.#problems.push(`${node.name} did not stop`);
    }
    node.crash();
  }

  /** Repairs the faults, follows the members' advice if that may be needed, and checks the data. */
  async #heal(): Promise<void> {
    const { world, nodes } = this.#group;
    this.#group.heal();
    for (const node of nodes) start(node);
    const members = () => nodes.map((node) => this.#at(node)!.member);
    const isWell = () => members().every(({ isReady }) => isReady);
    const advised = () => {
      const names = members().map((one) => ADVICE.exec(one.unavailableReason ?? "")?.[1]);
      return this.#holders.find(({ name }) => names.every((named) => named === name));
    };
    const mayNeedOperator = this.#killed > 1;
    await world.advance(500);
    await world.until(() => isWell() || (mayNeedOperator && advised() !== undefined), HEALING_MS);
    // A slow operator gives the members time to restart empty by mistake.
    if (!isWell() && this.#random.chance(0.3)) await world.advance(ABSENCE_MS);
    const holder = mayNeedOperator ? advised() : undefined;
    if (holder !== undefined) await this.#recover(holder);
    if (!(await world.until(isWell, holder === undefined ? 0 : HEALING_MS))) {
      const why = members().map(
        (one, at) => `n${at}: ${one.unavailableReason ?? one.status?.role}`,
      );
      this.#problems.push(`the cluster does not serve at ${this.#nowMs}\n  ${why.join("\n  ")}`);
      return;
    }
    const expected = [...this.#acknowledged];
    await world.advance(300);
    for (const node of nodes) {
      const values = this.#valuesAt(node);
      const lost = expected.filter((value) => !values.has(value));
      if (lost.length === 0) continue;
      this.#problems.push(`${node.name} has lost acknowledged writes at ${this.#nowMs}: ${lost}`);
    }
  }

  /** Recovers at a member, which gives up the writes that it lacks, and restores the voters. */
  async #recover(holder: GroupNode): Promise<void> {
    const { world, nodes } = this.#group;
    const { member } = this.#at(holder)!;
    const voters = nodes.slice(0, LAYOUTS[Number(this.#options.seed) % LAYOUTS.length]!.voters);
    this.#count("recovered");
    member.recover();
    await world.advance(500);
    const values = this.#valuesAt(holder);
    this.#acknowledged = new Set([...this.#acknowledged].filter((value) => values.has(value)));
    const changes = [
      ...voters.filter((node) => node !== holder).map((node) => ["add", node] as const),
      ...(voters.includes(holder) ? [] : [["remove", holder] as const]),
    ];
    for (const [action, { name }] of changes) {
      let isOver = false;
      void member
        .manage(action, name)
        .catch((error: unknown) => this.#problems.push(`${action} ${name} failed: ${error}`))
        .then(() => {
          isOver = true;
        });
      await world.until(() => isOver, HEALING_MS);
    }
  }

  #valuesAt(node: GroupNode): ReadonlySet<string> {
    let reply = "";
    this.#at(node)!.machine.read(requestOf(true, "SMEMBERS", "values"), (bytes) => {
      reply += latin1(bytes);
    });
    return new Set(reply.match(/v\d+/g));
  }

  get #nowMs(): number {
    return Math.round(this.#group.world.nowMs);
  }

  #count(what: string): void {
    this.#faults.set(what, (this.#faults.get(what) ?? 0) + 1);
  }
}

function start(node: GroupNode): void {
  if (!node.isUp) node.start();
}
