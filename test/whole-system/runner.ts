// Runs and judges rounds, and prints their results. Rounds share a cluster for as long as they pass.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Judgement, judge } from "./checker/judge.ts";
import { RULES, seconds } from "./checker/violation.ts";
import { Cluster } from "./cluster.ts";
import { emptyHistory, type History } from "./history.ts";
import { KNOWN_FAILURES } from "./known-failures.ts";
import { LIMITS } from "./member.ts";
import type { Network } from "./network.ts";
import { describePlan, type Plan } from "./plan.ts";
import { runRound } from "./round.ts";
import { timelineOf } from "./timeline.ts";

/** Longer than the sum of all timeouts in a round. */
const ROUND_TIMEOUT_MS = 400_000;

export interface RunnerSetup {
  readonly root: string;
  /** The checkout that is tested. */
  readonly checkout: string;
  readonly folder: string;
  readonly network: Network;
  /** Selects the rounds whose timelines are printed. Only a round that did not pass prints logs. */
  readonly timelines: "all" | "not passed" | "none";
}

export interface Outcome extends Omit<Judgement, "result"> {
  readonly result: Judgement["result"] | "known failure";
}

export class Runner {
  readonly #setup: RunnerSetup;
  #cluster: Cluster | undefined;

  constructor(setup: RunnerSetup) {
    this.#setup = setup;
  }

  async run(plan: Plan): Promise<Outcome> {
    const began = performance.now();
    const cluster = await this.#clusterFor(plan);
    const history = emptyHistory(plan.mode, LIMITS);
    const outcome = await this.#judgeRound(cluster, plan, history);
    const { result, violations } = outcome;
    const memory = Math.max(...history.members.map(({ peakMemoryMiB }) => peakMemoryMiB));
    const figures = `${seconds(performance.now() - began)}, ${memory.toFixed()} MiB`;
    console.log(`${result}: ${describePlan(plan)} (${figures})`);
    for (const { rule, text } of violations) console.log(`  ${rule}: ${printable(text)}`);

    const { timelines } = this.#setup;
    const needsDetails = timelines !== "none" && (result === "failed" || result === "inconclusive");
    if (needsDetails) {
      for (const rule of new Set(violations.map(({ rule }) => rule))) {
        console.log(`  The rule "${rule}": ${RULES[rule]}`);
      }
      console.log(`  To repeat this round: npm run whole-system -- --seed ${plan.seed}`);
    }
    if (needsDetails || timelines === "all") printBlock("timeline", timelineOf(history));
    if (needsDetails) {
      for (const { name, text } of cluster.logs()) printBlock(`log of ${name}`, text.split("\n"));
    }
    if (result !== "passed") await this.close();
    return outcome;
  }

  async #judgeRound(cluster: Cluster, plan: Plan, history: History): Promise<Outcome> {
    const timeout = sleep(ROUND_TIMEOUT_MS).then(() => Promise.reject(new Error("out of time")));
    try {
      await Promise.race([runRound(cluster, plan, history), timeout]);
    } catch (error) {
      const text = `the round could not be completed: ${(error as Error).message}`;
      return { result: "failed", violations: [{ rule: "answers", text }] };
    }
    const { result, violations } = judge(history);
    const isKnown = violations.every((violation) =>
      KNOWN_FAILURES.some(({ explains }) => explains(violation, plan)),
    );
    return { result: result === "failed" && isKnown ? "known failure" : result, violations };
  }

  async #clusterFor({ mode, hasDisks }: Plan): Promise<Cluster> {
    if (this.#cluster?.mode === mode && this.#cluster.hasDisks === hasDisks) return this.#cluster;
    await this.close();
    const { root, checkout, folder, network } = this.#setup;
    const main = join(checkout, "dist/cli/main.js");
    const setup = { mode, hasDisks, root, checkout, main, folder: join(folder, "cluster") };
    this.#cluster = new Cluster(setup, network);
    await this.#cluster.start();
    return this.#cluster;
  }

  async close(): Promise<void> {
    await this.#cluster?.remove();
    this.#cluster = undefined;
  }
}

function printBlock(title: string, lines: readonly string[]): void {
  const indented = lines.filter(Boolean).map((line) => `    ${printable(line)}`);
  console.log([`  The ${title}:`, ...indented].join("\n"));
}

/** Escapes control characters, which the test's keys and values contain. */
const printable = (text: string): string =>
  text.replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1));
