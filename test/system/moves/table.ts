/** Runs rows of the table: fills a source, moves its data while it gets writes, and checks the copy. */
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { type Contents, differences, readContents } from "./checker.ts";
import { askOnce } from "./connection.ts";
import {
  Deployment,
  type DeploymentOptions,
  engineOf,
  isServer,
  type Mode,
  programOf,
} from "./deployment.ts";
import { Pool } from "./pool.ts";
import { ALL_TYPES, type Feature, type Sample, writeSamples } from "./samples.ts";
import { expectedVerdict, verdictOf } from "./verdict.ts";
import { type Backup, WAYS, type Way, type WayName } from "./ways.ts";
import { PATTERNS, type Period, statesLike, Writers } from "./writers.ts";

export type Row = readonly [way: WayName, from: Mode, to: Mode];

export const ALL_ROWS: readonly Row[] = WAYS.flatMap(({ name, pairs }) =>
  pairs.map(([from, to]): Row => [name, from, to]),
);

export interface Data {
  samples(): readonly Sample[];
  /** The flags of the sources that are Ringlet nodes. */
  readonly flags: readonly string[];
}

/** A source with its keys. */
class Source {
  /** The keys that the writers do not change. */
  readonly #idle: Contents;
  readonly #writers: Writers;
  /** The states that the other keys may have in a copy. */
  #period: Period;
  readonly deployment: Deployment;

  static async fill(
    deployment: Deployment,
    samples: readonly Sample[],
    missing: readonly Feature[],
  ): Promise<Source> {
    const isPossible = ({ needs }: Pick<Sample, "needs">) => !needs || !missing.includes(needs);
    // A native snapshot includes the time of the last flush.
    await askOnce(deployment, "FLUSHALL");
    const names = await writeSamples(deployment, samples.filter(isPossible));
    const idle = await readContents(deployment);
    expect([...idle.keys()].sort(), "the keys of the source").toEqual(names.sort());
    const writers = await Writers.create(deployment, PATTERNS.filter(isPossible));
    return new Source(deployment, idle, writers);
  }

  private constructor(deployment: Deployment, idle: Contents, writers: Writers) {
    this.deployment = deployment;
    this.#idle = idle;
    this.#writers = writers;
    this.#period = writers.now();
  }

  readonly amidWrites = async (work: () => Promise<unknown>): Promise<void> => {
    this.#period = await this.#writers.during(this.deployment, work);
  };

  readonly withWrites = async (work: () => Promise<unknown>): Promise<void> => {
    await this.amidWrites(work);
    this.#period = this.#writers.now();
  };

  /** Returns the keys of a copy that have no state that they may have. */
  differencesOf(copy: Contents): Record<string, string> {
    return differences(new Map([...this.#idle, ...statesLike(copy, this.#period)]), copy);
  }
}

function missingFeatures(way: Way, from: Mode, to: Mode): Feature[] {
  const isAllRinglet = [from, to].every((mode) => engineOf(mode) === "ringlet");
  const foreign: Feature[] = isAllRinglet ? [] : ["modules", "disputed stream lengths"];
  return [...foreign, ...(way.omits?.(to) ?? [])];
}

function groupsOf(rows: readonly Row[], keyOf: (row: Row) => string): Row[][] {
  const keys = new Set(rows.map(keyOf));
  return [...keys].map((key) => rows.filter((row) => keyOf(row) === key));
}

/** Defines a test for each row. */
export function testRows(rows: readonly Row[], data: Data): void {
  const targets = new Pool();
  afterAll(() => targets.stop());
  for (const ofSource of groupsOf(rows, ([, from]) => from)) {
    describe(`from ${ofSource[0]![1]}`, () => {
      const sources = new Pool();
      afterAll(() => sources.stop());
      for (const group of groupsOf(ofSource, ([way, , to]) => `${way} ${engineOf(to)}`)) {
        describe(group[0]![0], () => testGroup(group, data, sources, targets));
      }
    });
  }
}

/**
 * Defines the tests of rows that share the keys of a source, and its files. The targets are flushed
 * before the next source is filled, because a later flush would win over a native snapshot.
 */
function testGroup(rows: readonly Row[], data: Data, sources: Pool, targets: Pool): void {
  const [name, from, firstTarget] = rows[0]!;
  const way: Way = WAYS.find((one) => one.name === name)!;
  const backupOf = (context: TestContext, source: Source): Backup => ({
    context,
    source: source.deployment,
    targets: rows.map(([, , to]) => to),
    emptyTarget: (mode) => targets.get(context, mode),
    withWrites: source.withWrites,
    amidWrites: source.amidWrites,
  });

  async function prepare(context: TestContext) {
    const flags = [...(isServer(from) ? [] : data.flags), ...(way.options?.flags ?? [])];
    const deployment = await sources.get(context, from, { ...way.options, flags });
    const missing = missingFeatures(way, from, firstTarget);
    const source = await Source.fill(deployment, data.samples(), missing);
    return { source, files: (await way.backUp?.(backupOf(context, source))) ?? [] };
  }

  let prepared: ReturnType<typeof prepare> | undefined;
  /** A move that has not finished may have left its servers in any state. */
  let unfinished = 0;
  afterAll(async () => {
    await sources.release(unfinished === 0 && !way.usesUpSource);
    await targets.release(unfinished === 0);
  });

  for (const [, , to] of rows) {
    it(`to ${to}`, async (context) => {
      for (const mode of [from, to]) programOf(context, mode);
      unfinished++;
      const { source, files } = await (prepared ??= prepare(context));
      const newTarget = async (options: DeploymentOptions) => {
        const target = await Deployment.start(context, to, options);
        context.onTestFinished(() => target.stop());
        return target;
      };
      const target = await way.run({ ...backupOf(context, source), to, files, newTarget });
      const copy = await readContents(target);
      unfinished--;
      expect(source.differencesOf(copy)).toEqual({});
      if (!way.checksCompare) return;
      // The writers have changed some keys of the source since they were copied.
      const changed = Object.keys(differences(await readContents(source.deployment), copy));
      expect(await verdictOf(source.deployment, target)).toEqual(expectedVerdict(changed));
    });
  }
}

/** Short streams make a sender read the collections of the writers in many slices. */
export const SMALL_DATA: Data = { samples: () => ALL_TYPES, flags: ["--entropy-stream", "8kb"] };

/** Defines the tests of every way of moving data from a mode, to every mode for which it exists. */
export function testPairsFrom(source: Mode): void {
  testRows(
    ALL_ROWS.filter(([, from]) => from === source),
    SMALL_DATA,
  );
}
