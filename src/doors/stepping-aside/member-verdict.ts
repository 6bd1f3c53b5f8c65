/**
 * Runs a member's Verdict, and offers it to readiness, the closing of clients, status and metrics.
 * Probes run only while there is a sign of trouble, so an idle cluster stays idle.
 */
import type { ClientState } from "../../server/client-state.ts";
import type { ServingVerdict } from "../../server/serving-state.ts";
import { whyNotReadyNow } from "../admin-http/readiness.ts";
import { addVerdictMetrics } from "../metrics/verdict-metrics.ts";
import type { ServedNode } from "../served-node.ts";
import type { SteppingAside } from "../watch/cut-off-clients.ts";
import { CommandPaths } from "./command-paths.ts";
import { FirstCommand } from "./first-command.ts";
import { type CommandPath, PROMPT_MS } from "./probes.ts";
import { Reports } from "./reports.ts";
import { RunningClock } from "./running-clock.ts";
import { Verdict } from "./verdict.ts";
import { WaitingClients } from "./waiting-clients.ts";

/**
 * A client that has waited for this many ms is a sign of trouble. The other members must learn of
 * it early, because their reports take longer and longer on a link that is filling up.
 */
const WAITING_MS = 180;
/** One tick counts as at most this many ms of a client's wait. */
const MAX_TICK_MS = 150;
/** The probes continue for this many ms after the last sign, or for longer while they are stalled. */
const PROBING_MS = 1000;
const DOUBTING_MS = 10_000;
/** A command that has no reply this many ms after its timeout will not get one soon. */
const OVERDUE_MS = 1000;
/** A member that is not ready anyway, or is cut off, needs no report to close its clients after this many ms. */
const UNREADY_STALL_MS = 5000;
/** A member whose ping takes this many ms is too far away for any command. */
const UNANSWERED_MS = 4000;
const STARTING =
  "starting: no command has completed at this member since it started. It is ready as soon as one completes";
const STALLED =
  "stalled: no command has completed at this member for seconds, and it was not ready or could not reach a majority in time. It is ready again when a command completes";

/** Starts the verdict of a cluster member. */
export function watchVerdict(served: ServedNode): void {
  const { node, dispatcher, metrics, watch } = served;
  if (watch === undefined) return;
  const verdict = new MemberVerdict(served, watch.cutOff.connections);
  dispatcher.state.verdict = verdict;
  watch.cutOff.verdict = verdict;
  addVerdictMetrics(metrics, verdict);
  node.onTick(() => verdict.tick());
}

class MemberVerdict implements ServingVerdict, SteppingAside {
  readonly #served: ServedNode;
  readonly #clock: RunningClock;
  readonly #paths: CommandPaths;
  readonly #firstCommand: FirstCommand;
  readonly #waiting: WaitingClients;
  readonly #reports: Reports;
  readonly #verdict: Verdict;
  /** The paths whose clients must leave. */
  #unserved: readonly CommandPath[] = [];
  #troubledAt = Number.NEGATIVE_INFINITY;
  /** The ring's failed commands at the last tick. */
  #ringFailures = 0;

  constructor(served: ServedNode, connections: ConstructorParameters<typeof WaitingClients>[0]) {
    const { node, dispatcher } = served;
    this.#served = served;
    this.#clock = new RunningClock(node, dispatcher);
    this.#paths = new CommandPaths(node, dispatcher, served.ring!);
    this.#firstCommand = new FirstCommand({
      runtime: node.runtime,
      limitMs: UNREADY_STALL_MS + PROMPT_MS,
      paths: () => this.#paths.list(),
      isReady: () => this.#isReady(),
      isHeldUp: () => this.#clock.isHeldUp,
    });
    this.#waiting = new WaitingClients(connections, dispatcher.clients);
    this.#reports = new Reports(node.ring!, node.runtime, (member, report) =>
      this.#verdict.heard(member, report),
    );
    this.#verdict = new Verdict({
      now: this.#clock.now,
      isAlive: (member) => this.#reports.isAlive(member),
    });
  }

  get isAside(): boolean {
    return this.#verdict.aside !== undefined;
  }

  get closesClients(): boolean {
    return this.#unserved.length !== 0;
  }

  get isInDoubt(): boolean {
    return this.#verdict.isInDoubt;
  }

  get count(): number {
    return this.#verdict.count;
  }

  testFirstCommand(): Promise<void> {
    return this.#firstCommand.test();
  }

  reason(databases?: "ring" | "strict"): string | undefined {
    if (!this.isAside) {
      if (concerns(this.#firstCommand.unproven, databases)) return STARTING;
      // A saturated link brings a leader or a majority back for moments, in which nothing completes.
      const stalled = this.#unserved.filter((path) => !this.#verdict.failsEverywhere(path));
      return concerns(stalled, databases) ? STALLED : undefined;
    }
    if (!concerns(this.#verdict.aside!.paths, databases)) return undefined;
    return `stepped aside: commands have not completed at this member for seconds, while ${this.#verdict.aside!.witness} completed them. The member returns by itself when its commands complete again`;
  }

  affects({ database, reads, levels }: ClientState): boolean {
    const { strict, ring } = this.#served.dispatcher;
    if (strict?.covers(database)) return concerns(this.#unserved, "strict") && reads !== "here";
    const isWeakest = levels?.read === "DC_ONE" && levels.write === "DC_ONE";
    return (
      concerns(this.#unserved, "ring") && (!isWeakest || ring!.defaultLevels.write === "DC_ONE")
    );
  }

  isOverdue(connection: Parameters<SteppingAside["isOverdue"]>[0]): boolean {
    const timeoutMs = this.#served.node.settings.get("requestTimeoutMs");
    return this.#waiting.waitedMs(connection) >= timeoutMs + OVERDUE_MS;
  }

  tick(): void {
    const verdict = this.#verdict;
    const now = this.#served.node.runtime.monotonic();
    const isWanted = this.#reports.areWanted();
    this.#firstCommand.tick();
    if (this.#hasTrouble()) this.#troubledAt = now;
    // A member that probes only for others must not ask them in turn, or none would ever stop.
    const calmMs = now - this.#troubledAt;
    const isDoubting = verdict.isInDoubt && (calmMs < DOUBTING_MS || this.#reports.hasLag);
    const asks = calmMs < PROBING_MS || isDoubting || this.isAside;
    const isProbing = (asks || isWanted) && !this.#served.isDraining;
    this.#clock.tick(isProbing);
    if (!isProbing) {
      if (!this.isAside) verdict.rest();
      this.#unserved = verdict.aside?.paths ?? [];
      return;
    }
    const wasAside = this.isAside;
    verdict.tick(this.#paths.list());
    this.#reports.send(asks, () => verdict.report(this.#canTakeClients(now)));
    this.#unserved = verdict.aside?.paths ?? this.#stalledWhileUnready();
    if (this.isAside !== wasAside) this.#log();
  }

  #stalledWhileUnready(): readonly CommandPath[] {
    const stalled = this.#verdict.stalledFor(UNREADY_STALL_MS);
    if (stalled.length === 0) return stalled;
    // Readiness may flap meanwhile, which must not restart the growing delay between closings.
    if (this.closesClients || !this.#isReady()) return stalled;
    return this.#isOutOfReach()
      ? stalled.filter((path) => !this.#verdict.failsEverywhere(path))
      : [];
  }

  /**
   * Returns true if this member is cut off in effect: its links are open, but so full that neither
   * the answers of a majority nor a report can pass. DC_ONE needs no majority.
   */
  #isOutOfReach(): boolean {
    const { node, dispatcher } = this.#served;
    if (dispatcher.ring!.defaultLevels.write === "DC_ONE") return false;
    const { peers, topology } = node.ring!;
    const near = peers.filter(({ member }) => member.datacenter === topology.self.datacenter);
    const answering = near.filter(
      ({ session }) => session && (session.delayMs ?? 0) < UNANSWERED_MS,
    );
    return (answering.length + 1) * 2 < near.length + 1;
  }

  /** Returns true if commands wait or fail here, or would if a client sent any. */
  #hasTrouble(): boolean {
    const { node, ring } = this.#served;
    const isOut =
      this.#paths.areStrictOut() ||
      ring!.writeRefusal !== undefined ||
      this.#firstCommand.unproven.length !== 0;
    if (node.ring!.rest.isOn && this.#waiting.longestMs === 0) return isOut;
    this.#waiting.sample(node.pauses.runningMs(MAX_TICK_MS));
    const failures = ring!.counter("quorumsRefused") + ring!.counter("slotsFailed");
    const hasFailures = failures > this.#ringFailures;
    this.#ringFailures = failures;
    return isOut || hasFailures || this.#waiting.longestMs >= WAITING_MS;
  }

  #canTakeClients(now: number): boolean {
    const { dispatcher, ring } = this.#served;
    if (ring!.writeRefusal !== undefined || dispatcher.pause.mode !== undefined) return false;
    // Between two long commands, probes complete here although they wait everywhere else.
    return now - this.#clock.resumedAt >= PROMPT_MS && this.#isReady();
  }

  #isReady(): boolean {
    const { node, dispatcher, ring, isDraining } = this.#served;
    const { state, access, strict } = dispatcher;
    const { settings, groups, backend } = node;
    const source = { settings, groups, backend, ring, state, access, strict: strict?.group };
    return whyNotReadyNow({ ...source, isDraining: () => isDraining }) === undefined;
  }

  #log(): void {
    const { log } = this.#served.node;
    const { aside } = this.#verdict;
    if (aside === undefined)
      log.info("Commands complete at this member again, so it has returned.");
    else {
      log.warn(
        "This member steps aside, because its commands have not completed for seconds, while they complete at another member. It is not ready, and closes the connections of the affected clients. Check its disk, its processor and its links to the other members.",
        { servedBy: aside.witness },
      );
    }
  }
}

const concerns = (paths: readonly CommandPath[], databases?: CommandPath["databases"]): boolean =>
  paths.some((path) => path.databases === (databases ?? path.databases));
