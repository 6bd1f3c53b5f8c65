/**
 * Sends pipelines of writes, reads, transactions and SELECT, and checks their effects. Each write
 * appends a unique token to a journal, which is a string in each of several databases. The final
 * journals therefore show which writes were applied, where, how often and in which order.
 */
import type { Random } from "../../../src/sim/random.ts";
import { PipelineConnection, type PipelineMember } from "./pipeline-connection.ts";

/** A split moves some of these keys, and leaves the others. */
const KEYS = ["journal:a", "journal:b", "journal:c"];
const DATABASES = [0, 1, 2];
const MAX_STEPS = 12;
/** Matches replies after which the command's outcome is unknown. */
const UNKNOWN = /unknown|is lost/;

/** A command on a journal: a write if it has a token, and otherwise a read. */
interface Access {
  readonly journal: string;
  /** The journals that apply instead if an earlier transaction with an unknown outcome has run SELECT. */
  readonly alternatives: readonly string[];
  readonly token: string | undefined;
  /** The length of the journal after the command. */
  outcome: number | "unknown" | "not run";
}

interface Pipeline {
  readonly begin: number;
  end: number;
  /** The accesses in order, grouped by transaction. */
  readonly steps: Access[][];
}

/** SELECT of a database, a write with a token, or a read. */
type Command = { readonly select: number } | { readonly token: string | undefined };

export class Pipelines {
  readonly #now: () => number;
  readonly #pipelines: Pipeline[] = [];
  readonly #problems: string[] = [];
  #tokens = 0;

  /** `now` returns the true time in ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** The number of commands on journals. */
  get operations(): number {
    return this.#pipelines.flatMap(({ steps }) => steps.flat()).length;
  }

  /** Sends a random pipeline on a new connection. `gone` resolves when the member has stopped. */
  async send(member: PipelineMember, gone: Promise<unknown>, random: Random): Promise<void> {
    const key = random.pick(KEYS);
    const steps = Array.from({ length: 1 + random.below(MAX_STEPS) }, () =>
      Array.from({ length: random.pick([1, 1, 3]) }, () => this.#command(random)),
    );
    const wordsOf = (command: Command) => {
      if ("select" in command) return ["SELECT", String(command.select)];
      return command.token === undefined ? ["GET", key] : ["APPEND", key, command.token];
    };
    const requests = steps.flatMap((step) =>
      step.length === 1 ? step.map(wordsOf) : [["MULTI"], ...step.map(wordsOf), ["EXEC"]],
    );
    const connection = new PipelineConnection(member, ["append", "get"]);
    const begin = this.#now();
    const hasEnded = await Promise.race([
      connection.run(requests).then(() => true),
      gone.then(() => false),
    ]);
    const accesses = this.#accessesOf(key, steps, connection.replies, hasEnded);
    this.#pipelines.push({ begin, end: this.#now(), steps: accesses });
  }

  /** Returns the problems. `get` resolves to the reply to GET, or to undefined if there is none. */
  async check(
    get: (key: string, database: number) => Promise<string | undefined>,
  ): Promise<string[]> {
    const journals = new Map<string, string>();
    for (const key of KEYS) {
      for (const database of DATABASES) {
        const reply = await get(key, database);
        if (reply?.startsWith("$") !== true) return [`${key} cannot be read: ${reply}`];
        journals.set(`${database} ${key}`, reply.split("\r\n")[1]!);
      }
    }
    const all = [...journals.values()].join("");
    for (const pipeline of this.#pipelines) {
      const earlier = this.#pipelines.filter(({ end }) => end < pipeline.begin);
      const lengths = new Map<string, number>();
      for (const { journal, outcome } of earlier.flatMap(({ steps }) => steps.flat())) {
        if (typeof outcome === "number")
          lengths.set(journal, Math.max(lengths.get(journal) ?? 0, outcome));
      }
      for (const step of pipeline.steps) this.#checkStep(step, journals, all, lengths);
    }
    return this.#problems.map((problem) => `pipelines: ${problem}`);
  }

  #command(random: Random): Command {
    if (random.chance(0.3)) return { select: random.pick(DATABASES) };
    return { token: random.chance(0.7) ? `<${++this.#tokens}>` : undefined };
  }

  /** Assigns the replies to the commands. Without `hasEnded`, a command without a reply may have run. */
  #accessesOf(
    key: string,
    steps: readonly Command[][],
    replies: readonly string[],
    hasEnded: boolean,
  ): Access[][] {
    let selected = 0;
    /** The databases of the transactions with an unknown outcome since the last certain reply. */
    let uncertain: number[] = [];
    let at = 0;
    return steps.map((step) => {
      at += step.length === 1 ? 1 : step.length + 2;
      const reply = replies[at - 1];
      const hasFailed = reply === undefined || reply.startsWith("-");
      const mayHaveRun = reply === undefined ? !hasEnded : UNKNOWN.test(reply);
      // The lengths that APPEND and GET return are in the first lines of their replies.
      const lines = [...(reply ?? "").matchAll(/^(?:[:$](-?\d+)|\+OK)\r$/gm)];
      let database = selected;
      if (!mayHaveRun) uncertain = [];
      let others = uncertain;
      const accesses = step.flatMap((command, index): Access[] => {
        if ("select" in command) {
          database = command.select;
          others = [];
          return [];
        }
        const length = Math.max(0, Number(lines[index]?.[1]));
        const outcome = !hasFailed ? length : mayHaveRun ? "unknown" : "not run";
        const alternatives = others.map((other) => `${other} ${key}`);
        return [{ journal: `${database} ${key}`, alternatives, token: command.token, outcome }];
      });
      if (mayHaveRun && step.some((command) => "select" in command))
        uncertain = [...uncertain, database];
      if (!hasFailed || reply === undefined) selected = database;
      else if (step.length === 1 && database !== selected) this.#problems.push("a SELECT failed");
      return accesses;
    });
  }

  /** `lengths` has the length that each journal must already have, and is updated. */
  #checkStep(
    step: readonly Access[],
    journals: ReadonlyMap<string, string>,
    all: string,
    lengths: Map<string, number>,
  ): void {
    const report = (problem: string) => void this.#problems.push(problem);
    const applied = new Set<boolean>();
    const touched = new Set<string>();
    for (const { journal: expected, alternatives, token, outcome } of step) {
      const hasToken = (one: string) => token !== undefined && journals.get(one)!.includes(token);
      const journal = alternatives.find(hasToken) ?? expected;
      const name = `${token ?? "a read"} in ${journal}`;
      let start = typeof outcome === "number" ? outcome : -1;
      if (token !== undefined) {
        const times = all.split(token).length - 1;
        start = journals.get(journal)!.indexOf(token);
        applied.add(times !== 0);
        if (times > 1) report(`${name} was applied ${times} times`);
        if (times !== 0 && start < 0) report(`${name} is in another database`);
        if (times !== 0 && outcome === "not run") report(`${name} was refused, but applied`);
        if (typeof outcome === "number" && (start < 0 || start + token.length !== outcome))
          report(`${name} is not where its reply says`);
      }
      if (start < 0) continue;
      const least = lengths.get(journal) ?? 0;
      if (start < least) report(`${name} ran before an earlier command`);
      if (start > least && touched.has(journal)) report(`${name} is not atomic`);
      touched.add(journal);
      lengths.set(journal, start + (token?.length ?? 0));
    }
    if (applied.size > 1) report(`a transaction with ${step[0]!.token} was applied in part`);
  }
}
