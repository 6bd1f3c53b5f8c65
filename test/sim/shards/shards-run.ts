/**
 * Simulates one history of a cluster whose strict shard is split under load. A fault hits at a
 * chosen step of the split, and often a second one at a random time. Clients follow redirects from
 * stale routing tables. The history must be linearizable, the split must end by itself, and every key
 * must end up in exactly the shard that owns it. One member starts with a wrong clock, which must not
 * change the time of any shard.
 *
 * The seed chooses the step, the victims and the kind of fault in turn, so consecutive seeds cover
 * all their combinations.
 */
import { keySlot } from "../../../src/base/key-slot.ts";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import type { GroupNode } from "../../../src/sim/group/group-world.ts";
import { type Operation, whyNotLinearizable } from "../../../src/sim/group/linearizable.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { Random } from "../../../src/sim/random.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { ClockSteps, withoutExpiringLock } from "../strict/clock-steps.ts";
import { Pipelines } from "../strict/pipelines.ts";
import { answerOf, proposalOf } from "../strict/proposals.ts";
import { hostOf, ignoreRefusal, restartQuietly } from "../strict/quiet-restarts.ts";
import {
  DRAWN,
  NOTHING_DRAWN,
  REQUESTS,
  type Request,
  type Requests,
  WIDE,
  WITH_SCRIPTS,
} from "../strict/requests.ts";
import { TrueTime, WRONG_MS } from "../strict/true-time.ts";
import { problemsAtRest, whyUnsettled } from "./final-checks.ts";
import {
  ShardedWorld,
  type ShardedWorldOptions,
  type ShardProcess,
  SIM_ABSENT_MS,
} from "./sharded-world.ts";
import { SPLIT_STEPS, type WatchedSplit } from "./split-steps.ts";

export type ShardsRunOptions = Pick<
  ShardedWorldOptions,
  "seed" | "makeKernel" | "addScripts" | "logOf"
> & {
  /** The extra latency to the members of the new shard from the step "holding" on, in ms. */
  readonly joiningDelayMs?: number;
  /** If true, a further client pipelines transactions and SELECT. See Pipelines. */
  readonly hasPipelines?: boolean;
  /** If true, the clocks of all members step back and forward. See ClockSteps. */
  readonly stepsClocks?: boolean;
};

export interface ShardsRunReport {
  readonly problems: readonly string[];
  readonly operations: number;
  /** The operations whose outcome is unknown. */
  readonly unanswered: number;
  /** How often each situation has occurred, such as a fault at a step, or a cancelled split. */
  readonly situations: ReadonlyMap<string, number>;
}

const STEPS = Object.keys(SPLIT_STEPS);
const VICTIMS = ["all", "old leader", "one new", "all new", "all old", "old follower"] as const;
const FAULTS = ["crash", "cut", "power", "pause"] as const;
/** The number of consecutive seeds that cover every fault at every step. */
export const SEEDS_PER_ROUND = STEPS.length * VICTIMS.length * FAULTS.length;

/** With the short logs, members copy and write snapshots at every step. */
const LOG_BYTES = [512, 2048, 64 * 1024];
/** One in this many histories ends with restarts of the quiet cluster, which take as long as a split. */
const QUIET_EVERY = 5;
const CLIENTS = 4;
/** The keys that are written once before the split, and only checked at the end. */
const RESTING_KEYS = Array.from({ length: 12 }, (_, index) => `resting:${index}`);
const MAX_REDIRECTS = 4;
const HEALING_MS = 30_000;
/** The interval between checks of whether the cluster is at rest, in ms. */
const LOOK_MS = 10;
/** Matches replies after which the command's outcome is unknown. */
const UNKNOWN = /unknown|is lost/;
const MOVED = /^-MOVED \d+ (.*):0/;

/**
 * Returns a function that runs one history at a time, with the kernels of earlier histories.
 * Creating the kernels would take longer than a history.
 */
export function shardsRunner(options: Omit<ShardsRunOptions, "seed">) {
  const kernels: KernelExports[] = [];
  return (seed: string): Promise<ShardsRunReport> => {
    let used = 0;
    const makeKernel = () => {
      kernels[used] ??= options.makeKernel();
      return kernels[used++]!;
    };
    return new ShardsRun({ ...options, seed, makeKernel }).run();
  };
}

class ShardsRun {
  readonly #number: number;
  readonly #random: Random;
  readonly #options: ShardedWorldOptions;
  readonly #world: ShardedWorld;
  readonly #requests: Requests;
  readonly #joiningDelayMs: number;
  readonly #steps: ClockSteps | undefined;
  readonly #pipelines: Pipelines | undefined;
  readonly #operations = new Map<string, Operation[]>();
  readonly #problems: string[] = [];
  readonly #situations = new Map<string, number>();
  /** The error of a member's clock at each of its starts, in ms. */
  readonly #wrongClocks = new Map<string, number>();
  #values = 0;
  #isOver = false;
  /** True during the moments in which a split goes wrong most easily, so that clients hurry. */
  #isCritical = false;

  constructor(options: ShardsRunOptions) {
    const random = new Random(`shards/${options.seed}`);
    this.#number = Number(options.seed);
    this.#random = random;
    this.#joiningDelayMs = options.joiningDelayMs ?? 0;
    const racks = random.chance(0.1) ? 1 : 3;
    // A shard of one member, or several members that fail together, need a disk that loses nothing.
    const needsDisk = racks === 1 || this.#turn(0).victims.startsWith("all");
    const fsync = needsDisk ? "always" : random.pick(["always", "everysec", undefined] as const);
    const addScripts = random.chance(0.2) ? options.addScripts : undefined;
    const [perRack, maxLogBytes] = [random.chance(0.1) ? 3 : 2, random.pick(LOG_BYTES)];
    const setClock = options.stepsClocks
      ? (process: SimProcess) => this.#steps!.started(process)
      : undefined;
    this.#options = { ...options, racks, perRack, fsync, maxLogBytes, addScripts, setClock };
    const clockOffMs = (place: string) => this.#wrongClocks.get(place) ?? 0;
    this.#world = new ShardedWorld({ ...this.#options, clockOffMs });
    if (racks > 1 && !options.stepsClocks) {
      const own = random.fork("wrong clock");
      this.#wrongClocks.set(own.pick(this.#world.group.nodes).name, own.pick([-1, 1]) * WRONG_MS);
    }
    this.#requests = { ...(addScripts === undefined ? REQUESTS : WITH_SCRIPTS), ...WIDE };
    if (options.stepsClocks) {
      this.#requests = withoutExpiringLock(this.#requests);
      this.#steps = new ClockSteps(this.#world.group.world, random.fork("clocks"), (words, own) =>
        this.#send(words[1]!, { words }, own),
      );
    }
    if (options.hasPipelines) this.#pipelines = new Pipelines(() => this.#world.group.world.nowMs);
    for (const key of Object.keys(this.#requests)) this.#operations.set(key, []);
  }

  async run(): Promise<ShardsRunReport> {
    const { group, members } = this.#world;
    for (const node of group.nodes) node.start();
    await this.#rest("after the start");
    const fill = RESTING_KEYS.map((key) => this.#send(key, { words: ["SET", key, "1"] }));
    await this.#finish(Promise.all(fill), "the first keys were never written");
    const clients = Array.from({ length: CLIENTS }, (_, at) => this.#client(at));
    if (this.#pipelines !== undefined) clients.push(this.#pipeliningClient(this.#pipelines));
    if (this.#steps !== undefined) {
      clients.push(this.#steps.run());
      // The split can come before, during or after either step.
      await group.world.advance(this.#random.between(0, 2500));
    }
    for (let round = 0; round < this.#options.perRack - 1 && this.#problems.length === 0; round++) {
      await this.#split(round);
    }
    this.#isOver = true;
    await this.#finish(Promise.all(clients), "a client was never answered");
    this.#problems.push(...(this.#steps?.problems ?? []));
    // A write that a split has lost shows only if its key is read again.
    const last = Object.entries(this.#requests).map(([key, requestsFor]) =>
      this.#operate(key, requestsFor("last")[0]!, this.#random),
    );
    await this.#finish(Promise.all(last), "the last requests were never answered");
    if (await this.#rest("at the end")) {
      this.#problems.push(...problemsAtRest(this.#world, RESTING_KEYS));
      await this.#finish(this.#checkPipelines(), "the journals of the pipelines were never read");
    }
    if (this.#problems.length === 0 && this.#steps === undefined) {
      await this.#finish(this.#checkTime(), "the quiet cluster did not recover from its restarts");
    }
    for (const { process, error } of group.world.failures) {
      this.#problems.push(`${process} threw: ${error}`);
    }
    if (members.some(({ checks }) => (checks?.differences ?? 0) > 0)) {
      this.#problems.push("a member has found that its data differs from that of the others");
    }
    for (const [key, operations] of this.#operations) this.#check(key, operations);
    for (const { takenStates } of members) if (takenStates > 0) this.#count("snapshot copied");
    const all = [...this.#operations.values()].flat();
    const unanswered = all.filter(({ answered }) => answered === undefined).length;
    const situations = this.#situations;
    return { problems: this.#problems, operations: all.length, unanswered, situations };
  }

  async #checkPipelines(): Promise<void> {
    const get = (key: string, database: number) =>
      this.#send(key, { words: ["GET", key] }, this.#random, database);
    this.#problems.push(...((await this.#pipelines?.check(get)) ?? []));
  }

  async #checkTime(): Promise<void> {
    const { world, nodes } = this.#world.group;
    const { fsync, racks } = this.#options;
    const random = this.#random.fork("time");
    const time = new TrueTime(world, (words) => this.#send(words[1]!, { words }, random));
    await time.check("after a split");
    this.#wrongClocks.clear();
    if (this.#number % QUIET_EVERY === 0) {
      const memberAt = ({ name }: GroupNode) => this.#world.at(name)?.member;
      const hosts = nodes
        .filter((node) => memberAt(node)!.leader !== undefined)
        .map((node) => hostOf(world, node, () => memberAt(node)));
      // A log is quiet only while no key has an expiry.
      await time.ask("DEL", "expiring");
      const hasDisks = fsync !== undefined;
      await restartQuietly({ time, random, hosts, hasDisks, isReplicated: racks > 1 });
      this.#count("restarts of a quiet cluster");
    }
    this.#problems.push(...time.problems);
  }

  #check(key: string, operations: readonly Operation[]): void {
    const lines = whyNotLinearizable(operations)?.map(
      ({ call, begin, answered }) =>
        `${begin.toFixed(1)} to ${answered?.at.toFixed(1) ?? "?"}: ${call.text} → ${answered?.answer.trimEnd() ?? "?"}`,
    );
    if (lines === undefined) return;
    this.#problems.push(`${key} is not linearizable:\n  ${lines.slice(-40).join("\n  ")}`);
  }

  // ---- Splits and faults ----

  /** Returns the fault of a split. Only the first split of a history follows the seed's turn. */
  #turn(round: number) {
    const turn = round === 0 ? this.#number : this.#random.below(SEEDS_PER_ROUND);
    const [ofVictims, ofFault] = [STEPS.length, STEPS.length * VICTIMS.length];
    return {
      step: STEPS[turn % STEPS.length]!,
      victims: VICTIMS[Math.floor(turn / ofVictims) % VICTIMS.length]!,
      fault: FAULTS[Math.floor(turn / ofFault) % FAULTS.length]!,
    };
  }

  async #split(round: number): Promise<void> {
    const random = this.#random;
    const { documents, group } = this.#world;
    const { world } = group;
    await world.advance(random.between(5, 40));
    const split = await this.#request();
    if (split === undefined) return;
    this.#delayJoining(split);
    const { step, victims, fault } = this.#turn(round);
    if (random.chance(0.1)) {
      world.schedule(random.between(0, 150), "operator", () => {
        const { splits } = this.#world.at(random.pick(group.nodes).name)?.shards ?? {};
        splits?.cancel().catch(ignoreRefusal);
      });
    }
    const isCancelled = () =>
      documents.newest.split === undefined && documents.newest.shards!.length === split.added;
    const isReached = () => {
      this.#isCritical ||= SPLIT_STEPS.copied!(split);
      return SPLIT_STEPS[step]!(split);
    };
    await world.until(() => isReached() || isCancelled(), HEALING_MS);
    this.#count(isCancelled() ? "fault while cancelling" : `fault at step ${step}`);
    // The disk writes and packets between two steps get their turn too.
    if (random.chance(0.5)) await world.advance(random.between(0, 8));
    await this.#inject(fault, this.#victimsOf(victims, split));
    if (random.chance(0.4)) {
      await world.advance(random.between(0, 400));
      // Without reliable disks, a second member must not lose its log.
      const faults = this.#options.fsync === "always" ? FAULTS : (["cut", "pause"] as const);
      await this.#inject(random.pick(faults), this.#victimsOf(random.pick(VICTIMS), split));
    }
    await this.#rest("after a split");
    this.#count(documents.newest.shards!.length > split.added ? "split" : "cancelled split");
  }

  #delayJoining(split: WatchedSplit): void {
    let hasHeld = false;
    this.#world.group.delayOf = (from, to) => {
      if (!split.old.includes(from.name) || !split.joining.includes(to.name)) return 0;
      // The step "holding" may end before any packet is sent.
      hasHeld ||= SPLIT_STEPS.holding!(split) || SPLIT_STEPS.appended!(split);
      return hasHeld ? this.#joiningDelayMs : 0;
    };
  }

  /** Asks a random member to split a random shard. */
  async #request(): Promise<WatchedSplit | undefined> {
    const { documents, group } = this.#world;
    const added = documents.newest.shards!.length;
    const { splits, map } = this.#world.at(this.#random.pick(group.nodes).name)!.shards;
    const shard = this.#random.pick(map.all);
    await group.world.until(() => map.leaderOf(shard) !== undefined, HEALING_MS);
    splits.begin(shard.number).catch(ignoreRefusal);
    if (!(await group.world.until(() => documents.newest.split !== undefined, HEALING_MS))) {
      this.#problems.push("a healthy cluster refused to split");
      return undefined;
    }
    const { split, shards } = documents.newest;
    const { members, joining } = shards![shard.number]!;
    return { world: this.#world, id: split!.id, old: members, joining: joining!, added };
  }

  #victimsOf(victims: (typeof VICTIMS)[number], { old, joining }: WatchedSplit): GroupNode[] {
    const { nodes } = this.#world.group;
    const leads = (place: string) => this.#world.at(place)?.member.leads === true;
    const one = (places: readonly string[], preferred: (place: string) => boolean) => [
      places.find(preferred) ?? this.#random.pick(places),
    ];
    const places = {
      all: () => nodes.map(({ name }) => name),
      "all old": () => old,
      "all new": () => joining,
      "old leader": () => one(old, leads),
      "old follower": () => one(this.#random.shuffled(old), (place) => !leads(place)),
      "one new": () => one(joining, (place) => leads(place) && this.#random.chance(0.5)),
    }[victims]();
    return nodes.filter(({ name }) => places.includes(name));
  }

  async #inject(kind: (typeof FAULTS)[number], victims: readonly GroupNode[]): Promise<void> {
    const random = this.#random;
    const { group } = this.#world;
    const { fsync } = this.#options;
    const stops = kind === "crash" || kind === "power";
    const losesLog = stops && (fsync === undefined || (kind === "power" && fsync !== "always"));
    const fault = losesLog && victims.length > 1 ? "pause" : kind;
    const others = group.nodes.filter((node) => !victims.includes(node));
    this.#count(`${fault} of ${victims.length === 1 ? "one member" : "several members"}`);
    if (fault === "cut") {
      const sides =
        others.length > 0 && random.chance(0.7) ? [victims] : victims.map((one) => [one]);
      group.partition(...sides, others);
    }
    for (const node of victims) {
      if (fault === "pause") node.process!.pause();
      else if (fault !== "cut") node.crash();
      if (fault === "power") this.#world.diskOf(node.name).losePower();
    }
    const isLong = random.chance(0.2);
    await group.world.advance(random.between(5, 60));
    this.#isCritical = false;
    await group.world.advance(isLong ? random.between(1, 1.5) * SIM_ABSENT_MS : random.below(200));
    group.heal();
    for (const node of random.shuffled(victims)) {
      if (node.isUp) node.process!.resume();
      else node.start();
      if (random.chance(0.3)) await group.world.advance(random.between(0, 100));
    }
  }

  /** Waits until the cluster is at rest. Returns false, and notes a problem, if that never happens. */
  async #rest(when: string): Promise<boolean> {
    const { world } = this.#world.group;
    for (const end = world.nowMs + HEALING_MS; world.nowMs < end; await world.advance(LOOK_MS)) {
      if (whyUnsettled(this.#world) === undefined) return true;
    }
    this.#problems.push(`${when}, ${whyUnsettled(this.#world)}`);
    return false;
  }

  async #finish(work: Promise<unknown>, problem: string): Promise<void> {
    let isDone = false;
    void work.then(() => {
      isDone = true;
    });
    if (!(await this.#world.group.world.until(() => isDone, HEALING_MS))) {
      this.#problems.push(problem);
    }
  }

  #count(situation: string): void {
    this.#situations.set(situation, (this.#situations.get(situation) ?? 0) + 1);
  }

  // ---- Clients ----

  async #client(at: number): Promise<void> {
    const random = this.#random.fork(`client ${at}`);
    const keys = [...this.#operations.keys()];
    while (!this.#isOver) {
      await this.#restClient(random);
      const key = random.pick(keys);
      await this.#operate(key, random.pick(this.#requests[key]!(`v${++this.#values}`)), random);
    }
  }

  async #pipeliningClient(pipelines: Pipelines): Promise<void> {
    const random = this.#random.fork("pipelining client");
    while (!this.#isOver) {
      await this.#restClient(random);
      const member = this.#world.at(random.pick(this.#world.group.nodes).name);
      const process = member?.node.process;
      if (process?.isPaused === false)
        await pipelines.send({ ...member!, process }, member!.node.gone, random);
    }
  }

  #restClient(random: Random): Promise<void> {
    const restMs = this.#isCritical ? random.between(0, 6) : random.between(1, 160);
    return new Promise((done) => this.#world.group.world.schedule(restMs, "client", done));
  }

  async #operate(key: string, call: Request, random: Random): Promise<void> {
    const { world } = this.#world.group;
    const begin = world.nowMs;
    const answer = await this.#send(key, call, random);
    const isUnknown = answer === undefined || UNKNOWN.test(answer);
    if (isUnknown ? proposalOf(call).isRead : answer.startsWith("-")) return;
    const seen = call.words[0] === "SPOP" && answer !== NOTHING_DRAWN ? DRAWN : answer!;
    const answered = isUnknown ? undefined : { at: world.nowMs, answer: seen };
    this.#operations.get(key)!.push({ call, begin, answered });
  }

  /** Sends a request to a random member, and follows redirects. Undefined if the member stopped. */
  async #send(
    key: string,
    call: Pick<Request, "words" | "isTwice">,
    random = this.#random,
    database = 0,
  ): Promise<string | undefined> {
    const slot = keySlot(fromLatin1(key));
    let place: string | undefined = random.pick(this.#world.group.nodes).name;
    for (let left = MAX_REDIRECTS; left > 0; left--) {
      const process: ShardProcess | undefined = this.#world.at(place);
      if (process === undefined || process.node.process!.isPaused) break;
      const given = process.proposals.perform({ ...proposalOf(call), slot, database });
      const reply = await Promise.race([given, process.node.gone.then(() => undefined)]);
      const answer: string | undefined = reply && answerOf(call, reply);
      place = MOVED.exec(answer ?? "")?.[1];
      if (place === undefined) return answer;
    }
    return "-no member has taken the request";
  }
}
