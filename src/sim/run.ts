/**
 * Performs one simulation run. The cluster starts, clients send requests while faults occur, and
 * the faults heal. The checkers then examine the clients' history and the replicas. The same seed
 * always produces the same sequence of events.
 */
import { fromLatin1 } from "../base/latin1.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { beatOf } from "../link/beat.ts";
import { RING_COUNTER } from "../store/kernel/kernel-ring.ts";
import { openStrict } from "../strict/open.ts";
import type { Transport } from "../transport/transport.ts";
import { askNode } from "./audit.ts";
import { checkDeadlines } from "./checkers/deadlines.ts";
import { checkDeparted, HEARING_MS } from "./checkers/departed.ts";
import { checkErrors } from "./checkers/errors.ts";
import { checkLiveness } from "./checkers/liveness.ts";
import { checkMembers } from "./checkers/members.ts";
import { checkPipelines } from "./checkers/pipelines.ts";
import type { Problem } from "./checkers/problem.ts";
import { checkRegisters } from "./checkers/registers.ts";
import { checkReplicas } from "./checkers/replicas.ts";
import { checkReplyOrder } from "./checkers/reply-order.ts";
import { stepsOf } from "./checkers/types/steps.ts";
import { SimClient } from "./client/client.ts";
import { isError, type Reply } from "./client/replies.ts";
import {
  type ClusterFacts,
  type NodePlace,
  SimCluster,
  type SimPlatform,
  targetAt,
} from "./cluster.ts";
import { drawDegradedPlan } from "./degraded-plan.ts";
import { checkDegraded } from "./degraded-run.ts";
import { MemberChanges } from "./faults/changes.ts";
import { linkAllDatacenters } from "./faults/degrade.ts";
import type { Fault } from "./faults/fault.ts";
import { FaultInjector } from "./faults/injector.ts";
import { countErrors, countFlushes, History, isAboutData, type Operation } from "./history.ts";
import type { PathModel } from "./network/pipe.ts";
import { CALM_PATH, Network } from "./network.ts";
import { countSituations } from "./node-situations.ts";
import { drawPlan, type PlanOptions, type RunPlan } from "./plan.ts";
import { replicaState } from "./replica-state.ts";
import type { Sabotage } from "./sabotage.ts";
import type { Sometimes } from "./sometimes.ts";
import { drawTypedPlan, skewOf } from "./typed-plan.ts";
import { auditTypes, countConflicts, countIndirect } from "./typed-run.ts";
import { nextCommand } from "./workload/commands.ts";
import { registerEvents } from "./workload/register-events.ts";
import { TypedCommands } from "./workload/typed-commands.ts";
import { LONGEST_TTL_MS } from "./workload/typed-keys.ts";
import { World } from "./world.ts";

export interface RunOptions extends PlanOptions {
  readonly seed: string;
  readonly platform: SimPlatform;
  /** Resolves when all promises that can settle have settled. See WorldOptions. */
  readonly settle: () => Promise<void>;
  /** Receives a line of text for each event. */
  readonly record?: ((line: string) => void) | undefined;
  /**
   * Replaces the plan generated from the seed. The seed still determines delays, ties and commands.
   */
  readonly plan?: RunPlan | undefined;
  /** Replaces the plan's faults. */
  readonly faults?: readonly Fault[] | undefined;
  readonly sabotage?: Sabotage | undefined;
}

export interface RunReport {
  readonly seed: string;
  /** A hash of all events. Identical runs have equal hashes. */
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  readonly problems: readonly Problem[];
  readonly sometimes: Sometimes;
  readonly plan: RunPlan;
  /** The faults that were scheduled. */
  readonly faults: readonly Fault[];
  readonly operations: readonly Operation[];
  /** The number of error replies, by text. */
  readonly errors: ReadonlyMap<string, number>;
}

/** Time allowed for the cluster to start, and to recover and converge after healing, in ms. */
const COME_UP_MS = 30_000;
const HEAL_MS = 60_000;
/** Time for the first election and the switch of formats, before latency is measured, in ms. */
const WARM_UP_MS = 4000;
/** Polling interval for those conditions, in ms. */
const LOOK_MS = 250;
/**
 * The polling interval of a run, the time for which clients keep sending to the healed cluster, and
 * the time that replicas then have to converge, in ms. Runs on all types are kept short.
 */
const PACE = { lookMs: LOOK_MS, afterMs: 500, convergeMs: HEAL_MS };
const TYPED_PACE = { lookMs: 50, afterMs: 100, convergeMs: 15_000 };
/**
 * Time that a request may take beyond its deadline, to allow for one tick and the latency to the
 * client.
 */
const SLACK_MS = 250;
/** Maximum memory that a kernel may use in a run. */
const MOST_MEMORY_BYTES = 256 * 1024 * 1024;

export async function runSimulation(options: RunOptions): Promise<RunReport> {
  const run = new Run(options);
  try {
    return await run.perform();
  } finally {
    run.end();
  }
}

function planOf(options: RunOptions): RunPlan {
  const { plan, seed, focus, platform } = options;
  if (plan !== undefined) return plan;
  if (focus?.scenarios !== undefined) return drawDegradedPlan(seed, focus);
  if (focus?.roles === undefined) return drawPlan(seed, options);
  return drawTypedPlan(seed, focus, platform.scripts !== undefined);
}

function strictServices({ strict }: SimPlatform): NonNullable<ClusterFacts["services"]> {
  if (strict === undefined) throw new Error("a plan with strict databases needs platform.strict");
  return (node, disk) => ({ strict: openStrict({ node, disk, ...strict }) });
}

class Run {
  readonly #options: RunOptions;
  readonly #plan: RunPlan;
  /** The network models used after healing. */
  readonly #calm: RunPlan["paths"];
  /** The position of each host, including hosts that join later. */
  readonly #places: ReadonlyMap<string, NodePlace>;
  readonly #world: World;
  readonly #network: Network;
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #problems: Problem[] = [];
  /** The command generator of a run on all types. */
  readonly #typed: TypedCommands | undefined;
  readonly #pace: typeof PACE;
  #clients: SimClient[] = [];

  constructor(options: RunOptions) {
    const { seed, settle, record, platform, sabotage } = options;
    this.#options = options;
    this.#plan = planOf({ ...options, focus: options.focus ?? sabotage?.focus });
    const { near, far, client } = this.#plan.paths;
    this.#calm = { near: calmed(near), far: calmed(far), client };
    this.#world = new World({ seed, settle, record });
    const { places, settings, cluster, disks, webSockets } = this.#plan;
    const all = [...places, ...(this.#plan.changes ?? []).map(({ place }) => place)];
    this.#places = new Map(all.map((place) => [place.host, place]));
    this.#network = new Network(this.#world, { path: (from, to) => this.#path(from, to) });
    const areChanging = (this.#plan.changes ?? []).length > 0;
    const facts = {
      places,
      settings,
      cluster,
      disks,
      webSockets,
      sabotage,
      areChanging,
      ...(settings.strictDatabases && { services: strictServices(platform) }),
    };
    this.#cluster = new SimCluster(this.#world, this.#network, platform, facts);
    this.#cluster.beforeEnd = (node) => countSituations(node, this.#world.sometimes);
    this.#history = new History(() => this.#world.nowMs);
    const { workload } = this.#plan;
    const random = this.#world.random.fork("commands");
    if ("keys" in workload)
      this.#typed = new TypedCommands(workload, this.#history.operations, random);
    this.#pace = this.#typed === undefined ? PACE : TYPED_PACE;
  }

  async perform(): Promise<RunReport> {
    const world = this.#world;
    const cluster = this.#cluster;
    for (const node of cluster.nodes) node.jumpClock(this.#plan.clocks[node.host] ?? 0);
    if (this.#plan.webSockets === true) {
      world.sometimes.hit("members were linked over WebSockets");
    }
    cluster.startAll();
    if (!(await this.#comesUp())) {
      this.#report("liveness", `the cluster did not come up in ${2 * COME_UP_MS} ms`);
      return this.#finish(undefined);
    }
    const isDegraded = this.#plan.scenario !== undefined;
    if (isDegraded) await world.advance(WARM_UP_MS);
    const links = isDegraded ? linkAllDatacenters(cluster) : [];
    this.#clients = this.#plan.clients.map((_, index) => this.#client(index));
    const { mayLoseMajority, durationMs } = this.#plan;
    const injector = new FaultInjector(cluster, this.#clients, { mayLoseMajority, links });
    const beginMs = world.nowMs;
    injector.begin(this.#faults);
    const changes = new MemberChanges(cluster, this.#plan.changes ?? []);
    changes.begin();
    await world.advance(durationMs);
    injector.heal();
    this.#notWholeMs = world.nowMs;
    this.#isCalm = true;
    if (!(await this.#eventually(() => changes.areOver, 2 * HEAL_MS))) {
      this.#report("liveness", `members did not join or leave: ${changes.pending}`);
    }
    const isWhole = await this.#eventually(() => this.#isWholeForLong(), HEAL_MS);
    if (!isWhole)
      this.#report("liveness", `the cluster was not healthy ${HEAL_MS} ms after healing`);
    const healedMs = world.nowMs;
    await world.advance(this.#pace.afterMs + (cluster.departed.size > 0 ? HEARING_MS : 0));
    for (const client of this.#clients) client.stop();
    const isQuiet = () => this.#clients.every((client) => client.pending.length === 0);
    const waitLimitMs = this.#waitLimitMs;
    await this.#eventually(isQuiet, waitLimitMs + LOOK_MS);
    if (isWhole) {
      const mostPending = this.#plan.settings.maxPendingRequests ?? Number.POSITIVE_INFINITY;
      const isExpected = (reply: Reply | undefined) =>
        this.#typed !== undefined && isError(reply) && isAboutData(reply.error);
      const atMembers = stepsOf(this.#history.operations).filter(
        ({ node, reply }) => !this.#departed.has(node) && !isExpected(reply),
      );
      this.#problems.push(...checkLiveness(atMembers, { healedMs, mostPending }));
    }
    if (this.#typed !== undefined) await this.#awaitExpiries();
    let differences: Problem[] = [];
    await this.#eventually(() => {
      differences = this.#compareReplicas();
      return differences.length === 0;
    }, this.#pace.convergeMs);
    this.#problems.push(...differences);
    if (isWhole) {
      await this.#checkMembers();
      await this.#checkMemory();
    }
    if (this.#typed !== undefined) {
      const steps = stepsOf(this.#history.operations);
      countConflicts(steps, this.#faults, beginMs, world.sometimes);
      countIndirect(this.#history.operations, world.sometimes);
      const skewMs = skewOf(this.#plan, this.#faults);
      if (isWhole)
        this.#problems.push(...(await auditTypes(cluster, this.#auditor(), steps, skewMs)));
    }
    if (isDegraded) {
      const plan = { ...this.#plan, faults: this.#faults };
      const bytes = links.reduce((sum, link) => sum + link.bytes, 0);
      const measured = { beginMs, endMs: world.nowMs, bytes };
      this.#problems.push(...checkDegraded(this.#history.operations, plan, measured));
    }
    const final = isWhole && differences.length === 0 ? await this.#audit() : undefined;
    return this.#finish(final, injector);
  }

  end(): void {
    this.#cluster.end();
  }

  get #faults(): readonly Fault[] {
    return this.#options.faults ?? this.#plan.faults;
  }

  /** The hosts of removed nodes that are still running, with the time of their departure. */
  get #departed(): ReadonlyMap<string, number> {
    return new Map([...this.#cluster.departed].map(([{ host }, atMs]) => [host, atMs]));
  }

  get #requestTimeoutMs(): number {
    return this.#plan.settings.requestTimeoutMs ?? 5000;
  }

  /**
   * Returns true if the cluster has been healthy for long enough that a dead link would have timed
   * out.
   */
  #isWholeForLong(): boolean {
    const { nowMs } = this.#world;
    if (!this.#cluster.isWhole) this.#notWholeMs = nowMs;
    const { pingIntervalMs = 1000, linkTimeoutMs = 3000 } = this.#plan.settings;
    const { ms, perTimeout } = beatOf({ pingIntervalMs, linkTimeoutMs });
    return nowMs - this.#notWholeMs > (perTimeout + 1) * ms + this.#pace.lookMs;
  }

  #notWholeMs = 0;
  /**
   * True if the network has no long delays. This applies after healing, and during startup if the
   * cluster cannot start otherwise.
   */
  #isCalm = false;

  /**
   * The clients' timeout. It exceeds every deadline and pause, so that a missed deadline is
   * visible.
   */
  get #waitLimitMs(): number {
    return this.#requestTimeoutMs * 4 + 10_000;
  }

  /**
   * Waits until all nodes are connected at the same moment. A network with many delayed segments
   * may never allow that, so the second attempt uses a calm network.
   */
  async #comesUp(): Promise<boolean> {
    for (const isCalm of [false, true]) {
      this.#isCalm = isCalm;
      const isWhole = await this.#eventually(() => this.#cluster.isWhole, COME_UP_MS);
      this.#isCalm = false;
      if (isWhole) return true;
    }
    return false;
  }

  #path(from: string, to: string): PathModel {
    const paths = this.#isCalm ? this.#calm : this.#plan.paths;
    const one = this.#places.get(from)?.datacenter;
    const other = this.#places.get(to)?.datacenter;
    if (one === undefined || other === undefined) return paths.client;
    return one === other ? paths.near : paths.far;
  }

  #client(index: number): SimClient {
    const { host, targets, ...behaviour } = this.#plan.clients[index]!;
    const { workload } = this.#plan;
    const name = `client${index}`;
    const process = this.#world.process(name);
    return new SimClient({
      name,
      host,
      process,
      transport: this.#network.transport(process, host),
      random: this.#world.random.fork(name),
      history: this.#history,
      behaviour: {
        ...behaviour,
        targets: targets.map((host) => targetAt(this.#places.get(host)!)),
        waitLimitMs: this.#waitLimitMs,
      },
      nextCommands: (random, id) =>
        "keys" in workload ? this.#typed!.next(name) : [nextCommand(workload, random, id)],
    });
  }

  async #eventually(condition: () => boolean, ms: number): Promise<boolean> {
    const { lookMs } = this.#pace;
    for (let passed = 0; passed < ms; passed += lookMs) {
      if (condition()) return true;
      await this.#world.advance(lookMs);
    }
    return condition();
  }

  #report(checker: string, text: string): void {
    this.#problems.push({ checker, text, operations: [] });
  }

  #compareReplicas(): Problem[] {
    const states = new Map<string, Map<string, string>>();
    for (const node of this.#cluster.nodes) {
      if (node.served === undefined) continue;
      node.served.node.updateClock();
      states.set(node.host, replicaState(node.served.node.store));
    }
    const ring = this.#cluster.nodes.find((node) => node.served !== undefined)?.served?.node.ring;
    if (ring === undefined) return [];
    const ownersOf = (key: string): string[] => {
      const { local, remote } = ring.replicasOf(fromLatin1(key.slice(key.indexOf("/") + 1)));
      return [...local, ...remote.flat()].map((member) => member.address.host).sort();
    };
    return checkReplicas({ states, ownersOf });
  }

  async #checkMembers(): Promise<void> {
    let problems: Problem[] = [];
    await this.#eventually(() => {
      problems = checkMembers(this.#cluster.nodes.flatMap((node) => node.membersView ?? []));
      return problems.length === 0;
    }, HEAL_MS);
    this.#problems.push(...problems);
  }

  async #checkMemory(): Promise<void> {
    // A node that serves another node's client gives up by the same deadline, at its next tick.
    const { nodes } = this.#cluster;
    const isIdle = () =>
      nodes.every(({ served }) => served === undefined || pendingOf(served) === 0);
    await this.#eventually(isIdle, this.#requestTimeoutMs + LOOK_MS);
    for (const { host, served } of nodes) {
      if (served === undefined) continue;
      const { kernel } = served.node.store;
      const bytes = kernel.memory.buffer.byteLength;
      if (bytes > MOST_MEMORY_BYTES) this.#report("memory", `${host} uses ${bytes} bytes`);
      const pending = pendingOf(served);
      if (pending !== 0) this.#report("memory", `${pending} requests are pending at ${host}`);
    }
  }

  /** Waits until every short time to live has passed on every clock. */
  async #awaitExpiries(): Promise<void> {
    const last = stepsOf(this.#history.operations).findLast(({ command }) =>
      command[0]!.endsWith("PEXPIRE"),
    );
    if (last !== undefined)
      await this.#world.advance(LONGEST_TTL_MS + skewOf(this.#plan, this.#faults));
  }

  #auditor(): Transport {
    return this.#network.transport(this.#world.process("auditor"), AUDITOR_HOST);
  }

  /** Reads every register from every node and returns the values that they agree on. */
  async #audit(): Promise<ReadonlyMap<string, string> | undefined> {
    const registers = [...registerEvents(this.#history.operations).keys()].sort();
    const commands = registers.map((register) => {
      const [key, field] = register.split("/");
      return field === undefined ? ["GET", key!] : ["HGET", key!, field];
    });
    if (commands.length === 0) return new Map();
    const transport = this.#auditor();
    const answers = new Map<string, readonly Reply[]>();
    for (const { target } of this.#cluster.nodes) {
      askNode(transport, target, commands).then(
        (replies) => answers.set(target.name, replies),
        () => {},
      );
    }
    await this.#eventually(() => answers.size === this.#cluster.nodes.length, HEAL_MS);
    const final = new Map<string, string>();
    for (const [i, register] of registers.entries()) {
      const replies = this.#cluster.nodes.map(({ host }) => answers.get(host)?.[i]);
      const [value] = replies;
      if (replies.some((each) => each !== value || isError(each))) {
        const texts = this.#cluster.nodes.map(
          ({ host }, n) => `${host} ${JSON.stringify(replies[n])}`,
        );
        this.#report("audit", `nodes answer differently for ${register}: ${texts.join(", ")}`);
        return undefined;
      }
      if (typeof value === "string") final.set(register, value);
    }
    return final;
  }

  #finish(final: ReadonlyMap<string, string> | undefined, injector?: FaultInjector): RunReport {
    const { operations } = this.#history;
    const { failures, trace, sometimes, nowMs } = this.#world;
    sometimes.hit("everything was flushed", countFlushes(operations));
    const datacenters = [...new Set(this.#plan.places.map((place) => place.datacenter))];
    const losses = injector?.losses ?? [];
    const pauses = this.#cluster.nodes.flatMap((node) =>
      node.pauses.map((pause) => ({ node: node.host, ...pause })),
    );
    const startWaits = this.#cluster.nodes.flatMap((node) =>
      node.startWaits.map((wait) => ({ node: node.host, ...wait })),
    );
    const isolations = [...this.#cluster.nodes, ...this.#cluster.departed.keys()].flatMap((node) =>
      node.isolatedMs.map((atMs) => ({ node: node.host, atMs })),
    );
    this.#cluster.end();
    this.#problems.push(
      ...checkErrors(operations, {
        failures,
        log: this.#cluster.log,
        lossExpected: losses.length !== 0,
        clocksAreOff:
          this.#faults.some((fault) => fault.kind.startsWith("clock-")) ||
          // Healing corrects skewed clocks, which is itself a clock jump.
          Object.values(this.#plan.clocks).some((offMs) => offMs !== 0),
      }),
      ...checkReplyOrder(stepsOf(operations)),
      ...checkPipelines(operations),
      ...checkDeadlines(operations, {
        requestTimeoutMs: this.#requestTimeoutMs,
        slackMs: SLACK_MS,
        pauses,
        startWaits,
        isolations,
        slowDisks: injector?.slowDisks,
        endMs: nowMs,
      }),
      ...checkRegisters(operations, { datacenters, final, losses }),
      ...checkDeparted(operations, this.#departed),
    );
    return {
      seed: this.#options.seed,
      hash: trace.hash,
      events: trace.events,
      virtualMs: nowMs,
      problems: this.#problems,
      sometimes,
      plan: this.#plan,
      faults: this.#faults,
      operations,
      errors: countErrors(operations),
    };
  }
}

/** Returns the number of requests that are waiting for other nodes. */
function pendingOf({ node }: ServedNode): number {
  return node.store.kernel.ringCounter(RING_COUNTER.pendingSlots);
}

/** Returns the network model without the delays that could exceed a request timeout. */
function calmed(path: PathModel): PathModel {
  const { bandwidth, windowBytes } = CALM_PATH;
  return { ...path, tailChance: 0, bandwidth, windowBytes };
}

const AUDITOR_HOST = "10.9.0.1";
