// Compares two servers by content. For each database, it reads every key that A lists on both sides,
// and then the keys that only B lists.

import type { Progress } from "../../backup/progress.ts";
import { countFlags, flagsOfKeys } from "../../backup/rdb/flag-count.ts";
import { fnv1a } from "../../base/fnv1a.ts";
import { clockDifference } from "../../digest/difference-rules.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import { performance } from "../../runtime/node/real-time.ts";
import { DATABASES, MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { compareIndexes, compareLibraries } from "./definitions.ts";
import type { Findings } from "./findings.ts";
import { type JudgeOptions, KeyJudge, type ReadBoth } from "./key-judge.ts";
import { clockErrorOf, clocksOf, readBoth, type Sides } from "./read-both.ts";
import { isMarker, isMigrating } from "./running-migration.ts";
import { CompareError } from "./server.ts";
import type { Side } from "./side.ts";
import { describeDifference } from "./value-difference.ts";

export interface ComparisonOptions extends JudgeOptions {
  readonly isKeysOnly: boolean;
  readonly progress: Progress;
  /** Only the keys that match this pattern of SCAN are compared. */
  readonly pattern?: string | undefined;
  /** True if the description of a different value may quote parts of it. */
  readonly showsValues?: boolean;
  /** A larger database is compared in several passes, because each key takes up to 32 bytes. */
  readonly keysPerPass?: number;
  /** The side into which the caller is migrating. */
  readonly migrationTarget?: Side;
}

const KEYS_PER_PASS = 2 ** 23;
/** The pages that are read at a time, so that the servers work while replies are processed. */
const PAGES_IN_FLIGHT = 3;

/** Records the results in `findings`, including the reason if the comparison ends early. */
export async function compareSides(
  a: Side,
  b: Side,
  findings: Findings,
  options: ComparisonOptions,
): Promise<void> {
  try {
    await new Comparison(a, b, findings, options).run();
  } catch (error) {
    if (!(error instanceof CompareError)) throw error;
    findings.addProblem(`the comparison stopped early, because ${error.message}`);
  }
}

class Comparison {
  readonly #sides: Sides;
  readonly #findings: Findings;
  readonly #options: ComparisonOptions;
  /** The sides into which `ringlet migrate` is copying. */
  readonly #targets = new Set<Side>();
  #doneKeys = 0;
  #expectedKeys = 0;

  constructor(a: Side, b: Side, findings: Findings, options: ComparisonOptions) {
    this.#sides = [a, b];
    this.#findings = findings;
    this.#options = options;
  }

  async run(): Promise<void> {
    const startedAt = performance.now();
    const findings = this.#findings;
    const { isKeysOnly, isOneWay = false, migrationTarget } = this.#options;
    await this.#select(0);
    for (const side of this.#sides) {
      await side.requireWholeScans(() => 0);
      this.#describe(side);
      if (side === migrationTarget || (await isMigrating(side, findings))) this.#targets.add(side);
    }
    const clocks = clockDifference(clocksOf(this.#sides), ["A", "B"], clockErrorOf(this.#sides));
    if (clocks !== undefined) findings.notes.add(clocks);
    if (migrationTarget === undefined) await this.#noteFlags();
    if (!isKeysOnly) await compareLibraries(this.#sides, findings, isOneWay);
    for (const [database, keys] of await this.#countKeys()) {
      if (!(await this.#select(database))) continue;
      if (!isKeysOnly) await compareIndexes(this.#sides, database, findings, isOneWay);
      await this.#compareKeys(database, keys);
    }
    for (const side of this.#sides)
      await side.requireWholeScans(() => performance.now() - startedAt);
  }

  /** Counts the memcached flags that cannot be compared, because only one side stores flags. */
  async #noteFlags(): Promise<void> {
    const [side, both] = this.#sides.filter(({ storesFlags }) => storesFlags);
    const count = side && !both ? await countFlags(side.servers[0]!) : 0;
    if (count === 0) return;
    this.#findings.notes.add(
      `${flagsOfKeys(count)} in ${side!.name} were not compared, because the other side does not report flags`,
    );
  }

  /** The sides whose keys are compared. */
  get #listedSides(): readonly Side[] {
    return this.#options.isOneWay ? [this.#sides[0]] : this.#sides;
  }

  #describe({ name, servers }: Side): void {
    for (const server of servers) {
      if (server.levelRefusal !== undefined) {
        this.#findings.addProblem(
          `${name} may have been read without a quorum: ${server.refusal("RINGLET CONSISTENCY", server.levelRefusal)}. Give the user +ringlet|consistency`,
        );
      }
      if (!server.isRinglet && server.info.get("master_link_status") === "down") {
        this.#findings.notes.add(`${name} is a replica that is not connected to its primary`);
      }
    }
  }

  /** Resolves to the databases, each with the larger of its two sizes. */
  async #countKeys(): Promise<Map<number, number>> {
    const infos = this.#sides.flatMap(({ servers }) => servers.map(({ info }) => info));
    // Redis can have more databases than Ringlet. Without INFO, only SELECT finds the last one.
    const end = infos.some(({ size }) => size === 0) ? Number.POSITIVE_INFINITY : MAX_DATABASES;
    const sizes = new Map<number, number>();
    const count = async (database: number) => {
      const isSelected = await this.#select(database);
      if (isSelected && !this.#sides.some((side) => side.hasDatabase)) return false;
      if (!isSelected) return database < DATABASES;
      const keys = Math.max(
        ...(await Promise.all(this.#listedSides.map((side) => side.countKeys()))),
      );
      sizes.set(database, keys);
      this.#expectedKeys += keys;
      return true;
    };
    for (let database = 0; database < end && (await count(database)); database++);
    for (const name of infos.flatMap((info) => [...info.keys()])) {
      const database = Number(/^db(\d+)$/.exec(name)?.[1]);
      if (database >= DATABASES && !sizes.has(database)) await count(database);
    }
    return sizes;
  }

  /** Resolves to false if a side refuses the database. */
  async #select(database: number): Promise<boolean> {
    const refusals = await Promise.all(this.#sides.map((side) => side.select(database)));
    const refusal = refusals.find(Boolean);
    if (refusal !== undefined) this.#findings.addProblem(`some databases were skipped: ${refusal}`);
    return refusal === undefined;
  }

  async #compareKeys(database: number, size: number): Promise<void> {
    const { progress, showsValues = false, keysPerPass = KEYS_PER_PASS } = this.#options;
    const judge = new KeyJudge(database, this.#readBoth, this.#findings, this.#options);
    const passes = Math.max(1, Math.ceil(size / keysPerPass));
    for (let pass = 0; pass < passes; pass++) {
      let known: KnownKeys | undefined;
      const isNew = (key: Uint8Array) => {
        if (passes > 1 && hashOf(key) % passes !== pass) return false;
        if (this.#targets.size > 0 && isMarker(database, key)) return false;
        this.#findings.databases.add(database);
        known ??= new KnownKeys(Math.floor(Math.random() * 2 ** 32));
        return known.add(database, key);
      };
      for (const side of this.#listedSides) await this.#compareListed(side, isNew, judge);
    }
    while (judge.waitingKeys > 0) {
      progress.show(() => `looking again at ${judge.waitingKeys} keys of database ${database}`);
      await judge.lookAgain();
    }
    for (const [finding, key] of judge.differentValues) {
      progress.show(() => `examining the different values of database ${database}`);
      finding.detail = await describeDifference(this.#sides, key, showsValues);
    }
  }

  async #compareListed(side: Side, isNew: (key: Uint8Array) => boolean, judge: KeyJudge) {
    const looks: Promise<void>[] = [];
    const look = async (keys: readonly Uint8Array[]) => {
      await judge.firstLook(keys);
      this.#doneKeys += keys.length;
    };
    try {
      for await (const listed of side.scan(this.#options.pattern)) {
        const keys = listed.filter(isNew);
        if (keys.length > 0) {
          looks.push(look(keys));
          looks.at(-1)!.catch(() => {});
        }
        if (looks.length === PAGES_IN_FLIGHT) await looks.shift();
        await judge.catchUp();
        this.#options.progress.count("comparing", this.#doneKeys, this.#expectedKeys, "keys");
      }
      await Promise.all(looks);
    } finally {
      await Promise.allSettled(looks);
    }
  }

  readonly #readBoth: ReadBoth = (keys, isRepeated) =>
    readBoth(this.#sides, keys, { needsTypes: isRepeated, isRepeated });
}

const hashOf = (key: Uint8Array): number => fnv1a(key) >>> 8;
