/**
 * Races pairs of writes on a healthy ring at DC_QUORUM. Two clients on different members send one
 * request each at about the same time. The replies and the final contents of the keys must be those
 * that a standalone node gives for one of the two serial orders. If the clients are in different
 * datacenters, the outcome may also follow from the merge rules (merge-rules.ts).
 */

import { commands } from "../../commands/commands.ts";
import type { Command } from "../../store/command.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import { itemsOf, type KeyContents } from "../checkers/types/contents.ts";
import { isError, type Reply } from "../client/replies.ts";
import { START_MS } from "../process.ts";
import type { Random } from "../random.ts";
import { readContents } from "../typed-audit.ts";
import {
  EXPIRY_STEP_MS,
  ITEMS,
  initialContents,
  LIBRARY,
  SCRIPT,
  TYPED_GROUPS,
} from "./arguments.ts";
import type { Connection, Words } from "./connection.ts";
import { FAR_MS, HealthyRing, type RaceOptions, type RaceReport } from "./healthy-ring.ts";
import { brokenRule, differByDeletedItems, type Outcome, type References } from "./merge-rules.ts";
import {
  allRacers,
  isExpiry,
  isIncrement,
  OVERWRITES,
  type Racer,
  type Request,
} from "./racers.ts";

export interface PairOptions extends RaceOptions {
  /** Returns the kernel of the standalone node. */
  readonly loadTypes: () => KernelExports;
  /** With 2, the clients of each race are in different datacenters. Defaults to 1. */
  readonly datacenters?: 1 | 2 | undefined;
  /** The command table. Defaults to all commands. */
  readonly table?: readonly Command[] | undefined;
  /** Races only the commands with these upper-case names, against any other. */
  readonly only?: readonly string[] | undefined;
}

/** Races each form of each command against DEL, SET and a random write to the same type. */
export function runPairs(options: PairOptions): Promise<RaceReport> {
  return new PairRun(options).run();
}

interface Race {
  readonly keys: readonly [string, string];
  readonly setUp: readonly Words[];
  readonly requests: readonly Request[];
}

/** The connections of one client of a node, to database 0 and to the destination of MOVE. */
interface Client {
  readonly main: Connection;
  readonly second: Connection;
}

/** How many random arguments and initial keys are tried until a command changes something. */
const USABLE_TRIES = 200;
/** How often the serial orders are repeated to find the choice of a command such as SPOP. */
const RANDOM_TRIES = 40;
/** The time in ms after which a write has reached every replica in both datacenters. */
const REPLICATED_MS = 8 * FAR_MS;

class PairRun {
  readonly #options: PairOptions;
  readonly #ring: HealthyRing;
  readonly #random: Random;
  readonly #members: Client[] = [];
  readonly #standalone: Client[] = [];
  readonly #known: Record<string, string> = {};
  #races = 0;
  /** The time that the first request of the previous race took. */
  #lastMs = 0;

  constructor(options: PairOptions) {
    this.#options = options;
    this.#ring = new HealthyRing(options, "DC_QUORUM", options.datacenters);
    this.#random = this.#ring.world.random.fork("pairs");
  }

  run(): Promise<RaceReport> {
    const standalone = this.#ring.addStandalone(this.#options.loadTypes);
    return this.#ring.run(async () => {
      for (const host of this.#ring.hosts) this.#members.push(await this.#connect(host));
      this.#standalone.push(await this.#connect(standalone), await this.#connect(standalone));
      await this.#loadValues();
      return this.#raceAll();
    });
  }

  async #connect(host: string): Promise<Client> {
    const [main, second] = [await this.#ring.connect(host), await this.#ring.connect(host)];
    await second.ask("SELECT", "1");
    return { main, second };
  }

  async #loadValues(): Promise<void> {
    for (const { main } of [...this.#members, this.#standalone[0]!]) {
      await main.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY);
      this.#known.sha1 = String(await main.ask("SCRIPT", "LOAD", SCRIPT));
    }
    const { main } = this.#standalone[0]!;
    await main.ask("SET", "dumped", "80");
    this.#known["serialized-value"] = String(await main.ask("DUMP", "dumped"));
    await main.ask("BF.ADD", "filter", "1");
    this.#known.data = String(itemsOf(await main.ask("BF.SCANDUMP", "filter", "0"))[1]);
    await main.ask("SET", "digested", "1");
    const digest = String(await main.ask("DIGEST", "digested"));
    Object.assign(this.#known, { "ifdeq-digest": digest, "ifdne-digest": digest });
    // Each datacenter checks the bounds of INCREX by itself, so a merged counter can exceed them.
    if (this.#options.datacenters === 2)
      Object.assign(this.#known, { lowerbound: "0", upperbound: "1000" });
  }

  async #raceAll(): Promise<number> {
    const { table = commands, only } = this.#options;
    const isChosen = (name: string) => only?.includes(name) ?? true;
    const byName = allRacers(table);
    for (const [name, racers] of byName) {
      if (!isChosen(name) || (await this.#changesSomething(racers))) continue;
      const text = `${name} never changes a key; give it a syntax, or add values to src/sim/races/arguments.ts`;
      this.#ring.report("arguments", text);
    }
    const all = [...byName.values()].flat();
    let checked = 0;
    for (const racer of all.filter(({ name }) => isChosen(name))) {
      const group = this.#groupFor(racer);
      const fitting = all.filter((other) => [group, "generic"].includes(typeOf(other.group)));
      for (const rival of [...OVERWRITES, this.#random.pick(fitting)]) {
        const race = this.#draw(group, [racer, rival]);
        await (this.#options.datacenters === 2 ? this.#checkMerge(race) : this.#check(race));
        checked += 2;
      }
    }
    return checked;
  }

  /** Returns true if one of a command's forms succeeds and changes a key on the standalone node. */
  async #changesSomething(racers: readonly Racer[]): Promise<boolean> {
    const [client] = this.#standalone as [Client];
    for (let i = 0; i < USABLE_TRIES && racers.length > 0; i++) {
      const racer = racers[i % racers.length]!;
      const race = this.#draw(this.#groupFor(racer), [racer]);
      const dump = () => client.main.pipeline(race.keys.map((key) => ["DUMP", key]));
      const state = async () => JSON.stringify([await contentsOf(client, race), await dump()]);
      await client.main.pipeline(race.setUp);
      const before = await state();
      const send = await race.requests[0]!.prepare(client.main);
      if (!isError(await send()) && (await state()) !== before) return true;
    }
    return false;
  }

  #groupFor({ group }: Racer): string {
    return typeOf(TYPED_GROUPS.includes(group) ? group : this.#random.pick(TYPED_GROUPS));
  }

  #draw(group: string, racers: readonly Racer[]): Race {
    const random = this.#random;
    const tag = `{${this.#races++}}`;
    const keys = [`${tag}a`, `${tag}b`] as const;
    const requests = racers.map((racer, index) =>
      racer.draw({
        index: index as 0 | 1,
        // Sometimes the rival writes to the second key of a command that has two.
        keys: index === 1 && random.chance(0.2) ? [keys[1], keys[0]] : keys,
        random,
        known: this.#known,
      }),
    );
    return { keys, requests, setUp: keys.flatMap((key) => initialContents(group, key, random)) };
  }

  async #check(race: Race): Promise<void> {
    const ring = this.#ring;
    const random = this.#random;
    const clients = random.shuffled(this.#members);
    await random.pick(clients).main.pipeline(race.setUp);
    const sends = await Promise.all(race.requests.map((one, i) => one.prepare(clients[i]!.main)));
    // The rival usually starts second, at any point of the time that a request typically takes.
    const late = random.chance(0.8) ? 1 : 0;
    const delayMs = random.between(0, this.#lastMs);
    const results = await Promise.all(
      sends.map(async (send, i) => {
        if (i === late) await ring.sleep(delayMs);
        const beginMs = ring.world.nowMs;
        return { beginMs, reply: await send(), endMs: ring.world.nowMs };
      }),
    );
    const { beginMs, endMs } = results[1 - late]!;
    this.#lastMs = Math.min(endMs - beginMs, 6 * ring.hopMs);
    const replies = results.map(({ reply }) => reply);
    const found = outcomeOf(replies, await contentsOf(random.pick(clients), race));
    const overlap = endMs >= results[late]!.beginMs;
    if (overlap) ring.world.sometimes.hit("two writes overlapped");
    const firsts = overlap ? [1 - late, late] : [1 - late];
    const serial = new Set<string>();
    for (let i = 0; i < RANDOM_TRIES; i++) {
      serial.add(await this.#serially(race, firsts[i % firsts.length]!));
      if (serial.has(found)) return;
    }
    // A ring stores a tombstone for a DEL of a missing key, so that DEL aborts a transaction that
    // watches the key, as docs/reference/commands.md states. The outcome is then that of the DEL alone.
    const del = indexOfDeleteUnderWatch(race);
    if (del !== undefined && firsts.includes(del)) {
      serial.add(await this.#serially(race, del, true));
      if (serial.has(found)) return;
    }
    const lines = [
      setUpOf(race),
      ...results.map(({ beginMs, endMs }, i) => {
        const time = `${beginMs.toFixed(1)} to ${endMs.toFixed(1)} ms`;
        return `${time} at ${clients[i]!.main.host}: ${race.requests[i]!.text}`;
      }),
      `ring:   ${found}`,
      ...[...serial].map((outcome) => `serial: ${outcome}`),
    ];
    ring.report("pairs", `no serial order gives this outcome:\n    ${lines.join("\n    ")}`);
  }

  async #checkMerge(race: Race): Promise<void> {
    const ring = this.#ring;
    const random = this.#random;
    const clients = random
      .shuffled([false, true])
      .map((isWest) =>
        random.pick(
          this.#members.filter(({ main }) => ring.westHosts.includes(main.host) === isWest),
        ),
      );
    await random.pick(clients).main.pipeline(race.setUp);
    await ring.sleep(REPLICATED_MS);
    const before = await contentsOf(clients[0]!, race);
    const sends = await Promise.all(race.requests.map((one, i) => one.prepare(clients[i]!.main)));
    const replies = await Promise.all(
      sends.map((send) => ring.sleep(random.between(0, FAR_MS / 2)).then(send)),
    );
    await ring.sleep(REPLICATED_MS);
    const read = () => Promise.all(clients.map((client) => contentsOf(client, race)));
    let [here, there] = await read();
    if (await this.#differByDeletedItems(race, before, [here!, there!])) {
      // A member repairs only its own ranges.
      for (const { main } of this.#members) await main.ask("RINGLET", "REPAIR");
      [here, there] = await read();
    }
    const [found, other] = [outcomeOf(replies, here!), outcomeOf(replies, there!)];
    const rule =
      found === other
        ? await this.#brokenRule(race, before, found)
        : `the other datacenter has the same outcome, not ${other}`;
    if (rule === undefined) return;
    const lines = [setUpOf(race), ...race.requests.map(({ text }) => text), `ring: ${found}`];
    ring.report("pairs", `this outcome breaks the rule that ${rule}:\n    ${lines.join("\n    ")}`);
  }

  /** Returns true if the datacenters disagree only in a way that a repair is meant to settle. */
  async #differByDeletedItems(
    race: Race,
    before: readonly KeyContents[],
    found: readonly [readonly KeyContents[], readonly KeyContents[]],
  ): Promise<boolean> {
    const keysOf = (contents: readonly KeyContents[]) => parse(outcomeOf([], contents)).keys;
    if (outcomeOf([], found[0]) === outcomeOf([], found[1])) return false;
    for (const [index, { commands }] of race.requests.entries()) {
      const [name = "", key = ""] = commands[0] ?? [];
      if (!ADDS_ITEMS.test(name)) continue;
      const afterRival = parse(await this.#serially(race, 1 - index, true)).keys;
      const filter = { at: race.keys.indexOf(key), before: keysOf(before), afterRival };
      if (differByDeletedItems(keysOf(found[0]), keysOf(found[1]), filter)) return true;
    }
    return false;
  }

  async #brokenRule(
    race: Race,
    before: readonly KeyContents[],
    found: string,
  ): Promise<string | undefined> {
    const references: References = {
      before: parse(outcomeOf([], before)).keys,
      alone: [[], []],
      serial: [],
      fromZero: [],
      isExpiry: race.requests.map(isExpiry),
    };
    let rule: string | undefined;
    for (let i = 0; i < RANDOM_TRIES; i++) {
      for (const first of [0, 1] as const) {
        const serial = await this.#serially(race, first);
        if (serial === found) return undefined;
        references.serial.push(parse(serial));
        const alone = parse(await this.#serially(race, first, true));
        references.alone[first].push(alone);
        const second = race.requests[1 - first]!;
        const retyped = race.keys.filter((_, at) => hasOtherType(before[at]!, alone.keys[at]!));
        if (retyped.length > 0 && isIncrement(second)) {
          references.fromZero.push(await this.#afterDeleting(race, retyped, second));
        }
      }
      rule = brokenRule(parse(found), references);
      if (rule === undefined) break;
    }
    this.#ring.world.sometimes.hit("two writes were merged");
    return rule;
  }

  /** Deletes keys on the standalone node, and returns the outcome of a request that follows. */
  async #afterDeleting(race: Race, keys: readonly string[], request: Request): Promise<Outcome> {
    const [client] = this.#standalone as [Client];
    await client.main.ask("DEL", ...keys);
    const send = await request.prepare(client.main);
    return parse(outcomeOf([await send()], await contentsOf(client, race)));
  }

  /**
   * Returns the outcome on the standalone node if the request with the index `first` runs first. If
   * `abortsSecond` is true, the other request does not run.
   */
  async #serially(race: Race, first: number, abortsSecond = false): Promise<string> {
    const clients = this.#standalone;
    const [client] = clients as [Client];
    await client.main.pipeline([["FLUSHALL"], ...race.setUp]);
    const sends = await Promise.all(race.requests.map((one, i) => one.prepare(clients[i]!.main)));
    const replies: Reply[] = [null, null];
    for (const i of abortsSecond ? [first] : [first, 1 - first]) replies[i] = await sends[i]!();
    if (abortsSecond) await clients[1 - first]!.main.ask("UNWATCH");
    return outcomeOf(replies, await contentsOf(client, race));
  }
}

const ADDS_ITEMS = /^BF\.(ADD|MADD|INSERT)$/;

const hasOtherType = (before: KeyContents, after: KeyContents): boolean =>
  before.type !== "none" && after.type !== "none" && before.type !== after.type;

/** Returns the index of a request that deletes a missing key which the other request watches. */
function indexOfDeleteUnderWatch({ requests, setUp }: Race): number | undefined {
  return [0, 1].find((index) => {
    const { watched } = requests[1 - index]!;
    if (watched === undefined || setUp.some((words) => words.includes(watched))) return false;
    return requests[index]!.commands.some((words) => deletedBy(words).includes(watched));
  });
}

/** Returns the keys that a command deletes, including a destination whose result may be empty. */
function deletedBy([name, ...words]: readonly string[]): readonly string[] {
  if (name === "DEL" || name === "UNLINK") return words;
  if (name === "BITOP") return words.slice(1, 2);
  return name!.endsWith("STORE") && name !== "RESTORE" ? words.slice(0, 1) : [];
}

/** Returns the group of the commands that share a type with the commands of `group`. */
const typeOf = (group: string): string =>
  group === "bitmap" || group === "scripting" ? "string" : group;

async function contentsOf(
  { main, second }: Client,
  { keys, requests }: Race,
): Promise<KeyContents[]> {
  const usesSecond = requests.some(({ text }) => /^(MOVE|COPY) /.test(text));
  const databases = usesSecond ? [main, second] : [main];
  const all = await Promise.all(
    databases.map(({ pipeline }) => readContents(pipeline, keys, ITEMS)),
  );
  return all.flatMap((contents) => [...contents.values()]);
}

const setUpOf = ({ setUp }: Race): string =>
  `before: ${setUp.map((words) => words.join(" ")).join("; ") || "no keys"}`;

const parse = (outcome: string): Outcome => JSON.parse(outcome);

/** Matches the idle time of an entry that XREADGROUP has claimed, which depends on the latency. */
const IDLE_TIME = /(?<=\["\d+-\d+",\[[^\]]*\],)\d+(?=,\d+\])/g;

/** Returns an outcome as JSON. Times, also in generated stream IDs, are rounded to hide clock skew. */
function outcomeOf(replies: readonly Reply[], keys: readonly KeyContents[]): string {
  const rounded = (_: string, ms: string) =>
    String(START_MS + Math.round((Number(ms) - START_MS) / EXPIRY_STEP_MS) * EXPIRY_STEP_MS);
  const text = JSON.stringify({ replies, keys }).replaceAll(IDLE_TIME, "0");
  return text.replaceAll(/\b(1[78]\d{11})(?:-\d+)?\b/g, rounded);
}
