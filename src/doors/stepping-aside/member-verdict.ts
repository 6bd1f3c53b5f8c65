/**
 * Runs a member's Verdict, and offers its results to the health rules as facts.
 * Probes run only while there is a sign of trouble, so an idle cluster stays idle.
 */
import type { ServingVerdict } from "../../server/serving-state.ts";
import { addVerdictMetrics } from "../metrics/health-metrics.ts";
import type { RespConnection } from "../resp/connection.ts";
import type { ServedNode } from "../served-node.ts";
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

/** Starts the verdict of a cluster member. */
export function watchVerdict(served: ServedNode): void {
  const { node, dispatcher, watch } = served;
  if (watch === undefined) return;
  const verdict = new MemberVerdict(served, watch.connections);
  dispatcher.state.verdict = verdict;
  watch.cutOff.isOverdue = (connection) => verdict.isOverdue(connection);
  node.onTick(() => verdict.tick());
}

class MemberVerdict implements ServingVerdict {
  readonly #served: ServedNode;
  readonly #clock: RunningClock;
  readonly #paths: CommandPaths;
  readonly #firstCommand: FirstCommand;
  readonly #waiting: WaitingClients;
  readonly #reports: Reports;
  readonly #verdict: Verdict;
  #troubledAt = Number.NEGATIVE_INFINITY;
  /** The ring's failed commands at the last tick. */
  #ringFailures = 0;

  constructor(served: ServedNode, connections: Iterable<RespConnection>) {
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
    addVerdictMetrics(served.metrics, this.#verdict);
  }

  get isAside(): boolean {
    return this.#verdict.aside !== undefined;
  }

  get isInDoubt(): boolean {
    return this.#verdict.isInDoubt;
  }

  testFirstCommand(): Promise<void> {
    return this.#firstCommand.test();
  }

  shows(...[result, databases]: Parameters<ServingVerdict["shows"]>): boolean {
    const verdict = this.#verdict;
    const counts = (path: CommandPath) =>
      path.databases === (databases ?? path.databases) &&
      (result !== "alone" || !verdict.failsEverywhere(path));
    if (this.isAside) return result === "aside" && verdict.aside!.paths.some(counts);
    if (result === "unproven") return this.#firstCommand.unproven.some(counts);
    return result !== "aside" && verdict.stalledFor(UNREADY_STALL_MS).some(counts);
  }

  isOverdue(connection: RespConnection): boolean {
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
      return;
    }
    const wasAside = this.isAside;
    verdict.tick(this.#paths.list());
    this.#reports.send(asks, () => verdict.report(this.#canTakeClients(now)));
    if (this.isAside !== wasAside) this.#log();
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
    return this.#served.health!.whyNotReady() === undefined;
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
