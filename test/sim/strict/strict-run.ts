/**
 * Simulates one run of strict databases in virtual time. Clients on all members use a register, a
 * counter and a lock, while members crash, pause and lose their disks and links. After healing, the
 * history must be linearizable and all members must have the same state. Restarts of the quiet
 * cluster follow, which must leave its time right.
 */
import { latin1 } from "../../../src/base/latin1.ts";
import type { Logger } from "../../../src/base/logger.ts";
import type { Settings } from "../../../src/base/settings/settings.ts";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable } from "../../../src/engine/command-table.ts";
import type { GroupParts } from "../../../src/group/group.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { ComingAndGoing } from "../../../src/sim/group/coming-and-going.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import { type Operation, whyNotLinearizable } from "../../../src/sim/group/linearizable.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { Random } from "../../../src/sim/random.ts";
import type { FsyncMode } from "../../../src/store/disk/persisted-table.ts";
import { Elements } from "../../../src/store/elements.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { tableDigest } from "../../../src/store/replication/table-digest.ts";
import { Proposals } from "../../../src/strict/clients/proposals.ts";
import { StrictStore } from "../../../src/strict/disk/strict-store.ts";
import type { Proposal } from "../../../src/strict/log/entry.ts";
import { StrictMachine } from "../../../src/strict/machine/machine.ts";
import { StrictMember } from "../../../src/strict/member.ts";
import { functionInLog, scriptInLog } from "../../../src/strict/scripts/scripts.ts";
import { CacheUse, cachedIn, READ_KEY, startCaching } from "./cache-use.ts";
import { ClockSteps, withoutExpiringLock } from "./clock-steps.ts";
import { Pipelines } from "./pipelines.ts";
import { answerOf, proposalOf } from "./proposals.ts";
import { hostOf, restartQuietly } from "./quiet-restarts.ts";
import {
  DRAWN,
  NOTHING_DRAWN,
  REQUESTS,
  type Request,
  type Requests,
  WIDE,
  WITH_SCRIPTS,
} from "./requests.ts";
import { type HeldLedger, ScriptLedger } from "./script-ledger.ts";
import { TrueTime } from "./true-time.ts";

export interface StrictRunOptions {
  readonly seed: string;
  readonly makeKernel: () => KernelExports;
  /**
   * Length of the period in which faults occur, in ms of simulated time. SHORT_MS gives one or two
   * faults per run.
   */
  readonly durationMs?: number;
  /** Adds scripting support to a store. If set, clients also send scripts. */
  readonly addScripts?: (store: EmbeddedStore, log: Logger) => void;
  /** If true, some scripts store values that only one member can observe. See ScriptLedger. */
  readonly hasLedger?: boolean;
  /** If true, clients overflow the script cache, and members share their reads. See CacheUse. */
  readonly isCache?: boolean;
  /** The newest log version that members support. Defaults to the latest. */
  readonly maxLogVersion?: number;
  /** True if members have disks. */
  readonly durable?: boolean;
  /**
   * The --fsync mode, "always" by default. Faults include power failures, on one member at a time.
   */
  readonly fsync?: FsyncMode;
  /** If true, members join and leave during the run. */
  readonly changes?: boolean;
  /**
   * If true, clients also use hashes, lists, expiring locks and transactions, and faults include
   * clock jumps and full disks.
   */
  readonly isWide?: boolean;
  /** If true, further clients pipeline transactions and SELECT. See Pipelines. */
  readonly hasPipelines?: boolean;
  /** If true, the clocks of all members step back and forward. See ClockSteps. */
  readonly stepsClocks?: boolean;
  /** Returns the logger for a member. */
  readonly logOf?: (node: string) => Logger;
}

export interface StrictRunReport {
  readonly problems: readonly string[];
  readonly operations: number;
  /** Number of snapshots that members installed from other members. */
  readonly states: number;
  /** Number of joins, departures and cancelled changes. */
  readonly changes: ReadonlyMap<string, number>;
}

interface Running {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly proposals: Proposals;
}

const CLIENTS = 6;
const PIPELINING_CLIENTS = 2;
/** Number of spare nodes that can join. */
const SPARES = 6;
const DURATION_MS = 5000;
/** Many short runs find more bugs than a few long runs in the same time. */
export const SHORT_MS = 700;
const HEALING_MS = 30_000;
/** The log is so short that members often need a snapshot. */
const LOG_BYTES = 8 * 1024;
const FAULTS = ["crash", "pause", "pause", "cut", "cut", "power"];
/** Size of a clock jump, in ms. */
const JUMP_MS = 120_000;
/** The fraction by which the time may run fast or slow after such jumps. */
const SLEW = 0.05;
/** Matches replies after which the command's outcome is unknown. */
const UNKNOWN = /unknown|is lost/;
const TEXT = new TextEncoder();

export async function runStrict(options: StrictRunOptions): Promise<StrictRunReport> {
  return new StrictRun(options).run();
}

class StrictRun {
  readonly #options: StrictRunOptions;
  readonly #group: GroupWorld;
  readonly #random: Random;
  readonly #running = new Map<string, Running>();
  /** The members of all processes, including crashed ones. */
  readonly #members: StrictMember[] = [];
  readonly #requests: Requests;
  readonly #operations = new Map<string, Operation[]>();
  readonly #problems: string[] = [];
  readonly #table = new CommandTable([...commands, functionInLog, scriptInLog], []);
  readonly #cache = new CacheUse();
  readonly #ledger = new ScriptLedger();
  readonly #pipelines = new Pipelines(() => this.#group.world.nowMs);
  readonly #disks = new Map<string, SimDisk>();
  readonly #disksRandom: Random;
  readonly #steps: ClockSteps | undefined;
  #states = 0;
  #values = 0;
  #isOver = false;
  /** True while a member that has lost its log is down or recovering. */
  #isLosing = false;
  /** Undefined if the membership is fixed. */
  readonly #coming: ComingAndGoing | undefined;

  constructor(options: StrictRunOptions) {
    this.#options = options;
    const { makeKernel, durable = false, seed, changes = false, addScripts, stepsClocks } = options;
    const usual = addScripts === undefined ? REQUESTS : WITH_SCRIPTS;
    this.#requests = options.isWide === true ? { ...usual, ...WIDE } : usual;
    if (stepsClocks) this.#requests = withoutExpiringLock(this.#requests);
    for (const key of Object.keys(this.#requests)) this.#operations.set(key, []);
    // Most faults outlast the shorter timeout, so that pipelines also fail after they were sent.
    const timeouts = options.hasPipelines ? [400, 1500] : [1500];
    this.#group = new GroupWorld({
      seed,
      nodes: 3,
      kinds: [],
      durable,
      ...(options.logOf && { logOf: options.logOf }),
      ...(changes && { spares: SPARES }),
      settings: {
        groupHeartbeatMs: 50,
        groupElectionMs: 300,
        requestTimeoutMs: new Random(`timeout ${seed}`).pick(timeouts),
        strictClock: stepsClocks ? "step" : "slew",
        ...(options.isCache && { maxMemoryPolicy: "allkeys-lru" }),
      },
      host: (parts) => {
        const { links, log } = parts;
        this.#steps?.started(parts.runtime as SimProcess);
        const settings = parts.settings as Settings;
        const limits = { ceilingBytes: 2 ** 28, maxBulkBytes: 2 ** 20 };
        const machine = new StrictMachine({
          makeKernel,
          table: this.#table,
          log,
          ...limits,
          ...(addScripts && { addScripts: (table) => addScripts(table, log) }),
        });
        const store = durable ? this.#storeOf(parts) : undefined;
        const member = new StrictMember({
          ...parts,
          name: "strict databases",
          fullName: "strict",
          machine,
          store,
          maxLogBytes: LOG_BYTES,
          ...(options.maxLogVersion !== undefined && { maxLogVersion: options.maxLogVersion }),
        });
        const proposals = new Proposals({ member, machine, settings });
        this.#members.push(member);
        this.#running.set(links.self, { member, machine, proposals });
        if (options.isCache) startCaching(parts, { member, machine, proposals });
        return member;
      },
    });
    this.#random = this.#group.world.random.fork("strict");
    this.#disksRandom = this.#group.world.random.fork("disks");
    if (stepsClocks) {
      this.#steps = new ClockSteps(
        this.#group.world,
        this.#random.fork("clocks"),
        (words, random) => this.#send(random.pick(this.#group.members), words),
      );
    }
    if (!changes) return;
    this.#coming = new ComingAndGoing({
      group: this.#group,
      random: this.#random.fork("members"),
      votingOn: ({ name, isUp }) => (isUp ? this.#running.get(name)?.member.own : undefined),
      mayLose: () => durable || (!this.#isLosing && this.#isWell),
    });
  }

  /** Opens a node's disk for a newly started process. */
  #storeOf({ links, runtime, persistence, log, settings }: GroupParts): StrictStore {
    const process = runtime as SimProcess;
    const disk = this.#diskOf(links.self).lend(runtime, () => process.isAlive);
    const { fsync = "always" } = this.#options;
    return new StrictStore({
      disk,
      persistence: persistence!,
      fullName: "strict",
      runtime,
      log,
      fsync: () => fsync,
      isSoleFounder: false,
      acceptsLoss: settings.get("acceptDataLoss"),
      // Two of three starts replay most of the log from the disk.
      maxLoadedBytes: [1, LOG_BYTES / 8, undefined][this.#members.length % 3],
    });
  }

  #diskOf(node: string): SimDisk {
    const disk = this.#disks.get(node) ?? new SimDisk(this.#disksRandom.fork(node));
    this.#disks.set(node, disk);
    return disk;
  }

  get #isWell(): boolean {
    return this.#group.members.every(
      ({ name, isUp }) => isUp && this.#running.get(name)!.member.isReady,
    );
  }

  async run(): Promise<StrictRunReport> {
    const { world } = this.#group;
    for (const node of this.#group.members) node.start();
    const isWell = () => this.#isWell;
    if (!(await world.until(isWell, HEALING_MS))) throw new Error("the members did not start");
    const clients = Array.from({ length: CLIENTS }, (_, at) => this.#client(at));
    for (let at = 0; this.#options.hasPipelines && at < PIPELINING_CLIENTS; at++)
      clients.push(this.#pipeliningClient(at));
    if (this.#steps !== undefined) clients.push(this.#steps.run());
    const faults = this.#makeFaults();
    const changes = this.#coming?.run(() => this.#isOver);
    await world.until(() => this.#isOver, (this.#options.durationMs ?? DURATION_MS) * 4);
    this.#group.heal();
    for (const node of this.#group.members) node.process?.resume();
    let isQuiet = changes === undefined;
    changes?.then(() => {
      isQuiet = true;
    });
    if (!(await world.until(() => isQuiet, HEALING_MS))) {
      this.#problems.push("a membership change never completed");
    }
    for (const node of this.#group.members) {
      node.process?.resume();
      if (!node.isUp) node.start();
    }
    if (!(await world.until(isWell, HEALING_MS))) {
      this.#problems.push("not all members are ready again after everything has healed");
    }
    let isDone = false;
    Promise.all([...clients, faults]).then(() => {
      isDone = true;
    });
    if (!(await world.until(() => isDone, HEALING_MS))) {
      this.#problems.push("a client was never answered");
    }
    // A restarted member may still be copying a snapshot. If its index still differs after this
    // wait, the check below reports it.
    await world.until(() => new Set(this.#indexes).size === 1, HEALING_MS);
    this.#check();
    if (this.#options.hasPipelines) await this.#checkPipelines();
    if (this.#options.isCache && this.#problems.length === 0) await this.#checkCache();
    const all = [...this.#operations.values()];
    const operations = all.reduce((sum, { length }) => sum + length, this.#pipelines.operations);
    for (const { member } of this.#running.values()) this.#states += member.takenStates;
    const counts = this.#coming?.counts ?? new Map<string, number>();
    if (this.#problems.length === 0 && this.#steps === undefined) await this.#checkTime();
    for (const { process, error } of world.failures) {
      this.#problems.push(`${process} threw: ${error}`);
    }
    return { problems: this.#problems, operations, states: this.#states, changes: counts };
  }

  async #checkPipelines(): Promise<void> {
    const { world, members } = this.#group;
    let problems: readonly string[] | undefined;
    const get = async (key: string, database: number) => {
      const read = { ...proposalOf({ words: ["GET", key] }), database };
      const reply = await this.#perform(members[0]!, read);
      return reply && answerOf({}, reply);
    };
    void this.#pipelines.check(get).then((found) => {
      problems = found;
    });
    await world.until(() => problems !== undefined, HEALING_MS);
    this.#problems.push(...(problems ?? ["the journals of the pipelines were never read"]));
  }

  async #checkCache(): Promise<void> {
    const { world, members } = this.#group;
    const machines = () => members.map(({ name }) => this.#running.get(name)!.machine);
    this.#cache.compareScripts(machines());
    const random = this.#random.fork("cache");
    void this.#send(random.pick(members), ["SET", READ_KEY, "1"]);
    await world.advance(4000);
    void this.#send(random.pick(members), ["GET", READ_KEY]);
    await world.advance(600);
    this.#cache.compareAccesses(machines());
    this.#problems.push(...this.#cache.problems);
  }

  async #checkTime(): Promise<void> {
    const { world, members } = this.#group;
    const { durable: hasDisks = false, isWide } = this.#options;
    const random = this.#random.fork("time");
    const time = new TrueTime(world, (words) => this.#send(random.pick(members), words));
    if (isWide) time.slewedMs = world.nowMs * SLEW;
    const hosts = members.map((node) =>
      hostOf(world, node, () => this.#running.get(node.name)!.member),
    );
    let isDone = false;
    // A log is quiet only while no key has an expiry.
    void time.ask("DEL", "expiring").then(async () => {
      await restartQuietly({ time, random, hosts, hasDisks, isReplicated: true });
      isDone = true;
    });
    if (!(await world.until(() => isDone, HEALING_MS))) {
      this.#problems.push("the quiet cluster did not recover from its restarts");
    }
    this.#problems.push(...time.problems);
  }

  get #indexes(): readonly number[] {
    return this.#group.members.map(({ name }) => this.#running.get(name)!.machine.index);
  }

  #check(): void {
    this.#problems.push(...(this.#steps?.problems ?? []));
    for (const [key, operations] of this.#operations) {
      const wrong = whyNotLinearizable(operations);
      if (wrong === undefined) continue;
      const lines = wrong.map(
        ({ call, begin, answered }) =>
          `${begin.toFixed(1)} to ${answered?.at.toFixed(1) ?? "?"}: ${call.text} → ${answered?.answer.trimEnd() ?? "?"}`,
      );
      this.#problems.push(`${key} is not linearizable:\n  ${lines.slice(-40).join("\n  ")}`);
    }
    // A repair would hide the difference from the comparisons below, so report it here.
    if (this.#members.some(({ checks }) => (checks?.differences ?? 0) > 0)) {
      this.#problems.push("a member has found that its data differs from that of the others");
    }
    const states = this.#group.members.map(({ name }) => {
      const { machine } = this.#running.get(name)!;
      return `${machine.index} ${machine.store && tableDigest(machine.store, 0)} ${machine.of.digest}`;
    });
    if (new Set(states).size > 1) {
      this.#problems.push(`members have different states: ${states.join(", ")}`);
    }
    const stores = this.#group.members.map(({ name }) => this.#running.get(name)!.machine.store);
    this.#problems.push(...this.#ledger.problemsIn(stores.map(ledgerIn)));
    // A digest covers the number of writes to a collection but not its contents, so compare the
    // sets directly.
    const sets = this.#group.members.map(({ name }) =>
      setIn(this.#running.get(name)!.machine.store),
    );
    if (new Set(sets).size > 1) {
      this.#problems.push(`members have different sets: ${sets.join(" | ")}`);
    }
  }

  async #client(at: number): Promise<void> {
    const random = this.#random.fork(`client ${at}`);
    while (!this.#isOver) {
      const node = random.pick(this.#group.members);
      await this.#pause(random.between(1, 40));
      if (node.isUp && node.process?.isPaused === false) await this.#operate(node, random);
    }
  }

  async #pipeliningClient(at: number): Promise<void> {
    const random = this.#random.fork(`pipelining client ${at}`);
    while (!this.#isOver) {
      const { name, process, gone } = random.pick(this.#group.members);
      if (process?.isAlive && !process.isPaused)
        await this.#pipelines.send({ ...this.#running.get(name)!, process }, gone, random);
      await this.#pause(random.between(1, 40));
    }
  }

  async #operate(node: GroupNode, random: Random): Promise<void> {
    if (this.#options.hasLedger === true && random.chance(0.5)) return this.#note(node, random);
    if (this.#options.isCache && random.chance(0.5)) {
      const known = cachedIn(this.#running.get(node.name)!.machine);
      return this.#cache.step(random, (proposal) => this.#perform(node, proposal), known);
    }
    const key = random.pick([...this.#operations.keys()]);
    const call = random.pick(this.#requests[key]!(`v${++this.#values}`));
    const begin = this.#group.world.nowMs;
    const proposal = proposalOf(call);
    const { isRead } = proposal;
    const reply = await this.#perform(node, proposal);
    const answer = reply && answerOf(call, reply);
    const isUnknown = answer === undefined || UNKNOWN.test(answer);
    if (answer?.startsWith("-") && !isUnknown) return;
    if (isUnknown && isRead) return;
    const seen = call.words[0] === "SPOP" && answer !== NOTHING_DRAWN ? DRAWN : answer!;
    const answered = isUnknown ? undefined : { at: this.#group.world.nowMs, answer: seen };
    this.#operations.get(key)!.push({ call, begin, answered });
  }

  async #note(node: GroupNode, random: Random): Promise<void> {
    const words = this.#ledger.request(`v${++this.#values}`, random);
    const answer = await this.#send(node, words);
    if (answer !== undefined && !UNKNOWN.test(answer)) this.#ledger.answered(words, answer);
  }

  /** Resolves to undefined if the member is not running, or stops. */
  async #send(node: GroupNode, words: Request["words"]): Promise<string | undefined> {
    if (node.process?.isPaused !== false) return undefined;
    const reply = await this.#perform(node, proposalOf({ words }));
    return reply && answerOf({}, reply);
  }

  #perform(node: GroupNode, proposal: Proposal): Promise<Uint8Array | undefined> {
    const given = this.#running.get(node.name)!.proposals.perform(proposal);
    return Promise.race([given, node.gone.then(() => undefined)]);
  }

  async #makeFaults(): Promise<void> {
    const { durationMs = DURATION_MS, durable = false, fsync = "always", isWide } = this.#options;
    const random = this.#random.fork("faults");
    const { world } = this.#group;
    const busy = this.#coming?.busy;
    const end = world.nowMs + durationMs;
    while (world.nowMs < end) {
      await this.#pause(random.between(50, 600));
      const nodes = this.#group.members;
      const node = random.pick(nodes);
      const others = nodes.filter((other) => other !== node);
      if (!node.isUp || busy?.has(node)) continue;
      const lasts = random.between(10, 1200);
      if (isWide && this.#steps === undefined && random.chance(0.5)) {
        random.pick(nodes).process?.clock.jump(world.nowMs, random.pick([-JUMP_MS, JUMP_MS]));
      }
      const kind = random.pick([...FAULTS, ...(isWide && durable ? ["full"] : [])]);
      if (kind === "full") {
        await this.#fillDisk(node, lasts);
        continue;
      }
      const wasEnded = kind === "crash" || kind === "power";
      const isLost = durable ? kind === "power" && fsync !== "always" : wasEnded;
      // The group cannot tolerate a second member losing its log.
      if (isLost && this.#coming?.isLosing) continue;
      this.#isLosing = isLost;
      if (wasEnded) busy?.add(node);
      if (wasEnded) {
        this.#states += this.#running.get(node.name)!.member.takenStates;
        node.crash();
        if (kind === "power" && durable) this.#diskOf(node.name).losePower();
      } else if (kind === "pause") node.process?.pause();
      else this.#group.partition([node], random.chance(0.5) ? others : [random.pick(others)]);
      await this.#pause(lasts);
      if (wasEnded) node.start();
      else if (kind === "pause") node.process?.resume();
      else this.#group.heal();
      const isBack = () => this.#running.get(node.name)!.member.isReady;
      while (isLost && !isBack()) await this.#pause(20);
      if (wasEnded) busy?.delete(node);
      this.#isLosing = false;
    }
    this.#isOver = true;
  }

  /**
   * Leaves a node's disk almost full for `ms`. The operator then frees space, and in half of the
   * cases restarts the node.
   */
  async #fillDisk(node: GroupNode, ms: number): Promise<void> {
    const disk = this.#diskOf(node.name);
    const busy = this.#coming?.busy;
    busy?.add(node);
    disk.maxBytes = disk.usedBytes + (ms % 1000);
    await this.#pause(ms);
    disk.maxBytes = Number.POSITIVE_INFINITY;
    if (ms % 2 < 1) {
      node.crash();
      node.start();
    }
    busy?.delete(node);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#group.world.schedule(ms, "client", resolve));
  }
}

function ledgerIn(store: EmbeddedStore | undefined): HeldLedger {
  if (store === undefined) return { notes: 0, entries: new Map() };
  const database = store.databases[0]!;
  const counter = database.peek(store.place(TEXT.encode("notes")));
  const notes = counter === 0 ? 0 : Number(latin1(database.value(counter)));
  const hash = new Elements(store, 0, store.place(TEXT.encode("ledger")));
  const fields = hash.size === 0 ? [] : hash.read(0, hash.size);
  return {
    notes,
    entries: new Map(fields.map(({ name, value }) => [latin1(name), latin1(value)])),
  };
}

function setIn(store: EmbeddedStore | undefined): string {
  if (store === undefined) return "";
  const set = new Elements(store, 0, store.place(TEXT.encode("set")));
  return set.names(0, set.size).sort().join(" ");
}
