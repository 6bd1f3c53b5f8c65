/** Tests a node's own health rules, and reports their effects on readiness, clients and status. */
import type { Runtime } from "../base/runtime.ts";
import type { HealthFacts } from "./facts.ts";
import type { Databases, NodeRule } from "./rule.ts";
import { NODE_RULES } from "./rules.ts";

/** While no test holds, the rules that close no clients are tested at this interval, in ms. */
const CALM_MS = 500;
/** A node reports itself after it has been unready for this many ms, which outlasts an election. */
const UNREADY_MS = 2000;
const CLOSING_RULES = NODE_RULES.filter(({ closes }) => closes);

export class HealthMonitor {
  /** The facts of the last test, and the rules that applied then, in the order of the table. */
  facts: HealthFacts | undefined;
  applying: readonly NodeRule[] = [];
  readonly #factsOf: () => HealthFacts;
  readonly #clock: Pick<Runtime, "monotonic">;
  /** The rules whose tests hold: since when, and with which reason. */
  readonly #holding = new Map<NodeRule, { readonly since: number; readonly reason: string }>();
  #testedAt = Number.NEGATIVE_INFINITY;
  #unreadySince = Number.POSITIVE_INFINITY;

  constructor(factsOf: () => HealthFacts, clock: Pick<Runtime, "monotonic">) {
    this.#factsOf = factsOf;
    this.#clock = clock;
  }

  /** Must be called several times a second. */
  tick(): void {
    const isCalm = this.#holding.size === 0 && !this.facts?.probes?.isInDoubt;
    if (isCalm && this.#clock.monotonic() - this.#testedAt < CALM_MS) this.#test(CLOSING_RULES);
    else this.test();
  }

  /** Tests all rules now. */
  test(): this {
    this.#testedAt = this.#clock.monotonic();
    this.#test(NODE_RULES);
    return this;
  }

  #test(rules: readonly NodeRule[]): void {
    const now = this.#clock.monotonic();
    const hasLasted = (rule: NodeRule) =>
      now - (this.#holding.get(rule)?.since ?? Infinity) >= (rule.delayMs ?? 0);
    this.facts = this.#factsOf();
    for (const rule of rules) {
      const result = rule.test(this.facts, this.applying);
      if (result !== false && result !== undefined) {
        const since = this.#holding.get(rule)?.since ?? now;
        this.#holding.set(rule, { since, reason: result === true ? rule.text : result });
      } else if (!this.#holding.delete(rule)) continue;
      if (hasLasted(rule) !== this.applying.includes(rule))
        this.applying = NODE_RULES.filter(hasLasted);
    }
    const isUnready = this.applying.some(({ unready }) => unready);
    this.#unreadySince = isUnready ? Math.min(this.#unreadySince, now) : Number.POSITIVE_INFINITY;
  }

  /** Returns why the node is not ready now, of the rules that count, or undefined if it is ready. */
  whyNotReady(counts = (_: NodeRule) => true): string | undefined {
    const rule = this.test().applying.find((one) => one.unready && counts(one));
    return rule && [rule.code, this.#holding.get(rule)!.reason].filter(Boolean).join(": ");
  }

  affects(rule: NodeRule, databases: Databases): boolean {
    return rule.affects?.(this.facts!, databases) ?? true;
  }

  /** Returns the rules that close the clients of a kind of databases. */
  closing(databases: Databases): NodeRule[] {
    return this.applying.filter((rule) => rule.closes && this.affects(rule, databases));
  }

  /** True if the member may lack a majority, even if no rule has held for its delay yet. */
  get mayLackMajority(): boolean {
    for (const { closes } of this.#holding.keys()) if (closes === "majority") return true;
    return false;
  }

  /** The rules that the status must know of. Of those that only make the node unready, the first. */
  get findings(): NodeRule[] {
    const isLasting = this.#clock.monotonic() - this.#unreadySince >= UNREADY_MS;
    const first = isLasting && this.applying.find(({ unready }) => unready);
    return this.applying.filter(
      (rule) => rule.status && (rule === first || rule.clause !== undefined || !rule.unready),
    );
  }
}
