// Gives each key a random fate: it is damaged, written by a client, expires, or stays. Every checker must
// name exactly the damaged keys.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { Random } from "../../../src/sim/random.ts";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import {
  askMigration,
  expectSameData,
  FOLLOWING,
  startMigration,
  startSource,
  tamper,
} from "../migration/migration.ts";
import { relayTo } from "../migration/relay.ts";
import {
  connect,
  exportFrom,
  importInto,
  runLines,
  startStandalone,
} from "../migration/servers.ts";
import { compare, LATER_MS } from "./data.ts";

const HASH = { create: ["HSET # a $ n 1"], changes: ["HINCRBY # n 1", "HSET # x@ 1"] };
/** The commands that create a key and change it. `#` is the key, `$` a value, and `@` a counter. */
const KINDS = [
  { create: ["SET # $"], changes: ["APPEND # x"] },
  { create: [`SET # $ PXAT ${LATER_MS}`], changes: ["APPEND # x", "SETRANGE # 0 x"] },
  { create: ["RPUSH # $ b c"], changes: ["RPUSH # x", "LPUSH # x"] },
  { create: ["SADD # $ b"], changes: ["SADD # x@"] },
  { create: ["ZADD # 1 $ 2 b"], changes: ["ZINCRBY # 0.1 b"] },
  HASH,
  { create: ["XADD # 1-1 f $", "XGROUP CREATE # g 0"], changes: ["XADD # * f x"] },
];
const FATES = ["stays", "damaged", "written", "expires", "loses fields"] as const;
/** A message names at most 20 keys. */
const KEYS = 80;
const LIFE_MS = 1500;

/** A stream is imported with a checksum, so its bytes cannot be damaged on the way. */
const WITHOUT_STREAMS = KINDS.slice(0, -1);

function planOf(seed: number, damagedKinds = KINDS) {
  const random = new Random(String(seed));
  const keys = Array.from({ length: KEYS }, (_, at) => {
    const [fate, name] = [FATES[at % FATES.length]!, `key${at}`];
    // Expiring fields must not hide damage to the rest of a hash.
    const hasFields = fate === "loses fields" || (fate === "damaged" && random.chance(0.3));
    const { create, changes } = hasFields
      ? HASH
      : random.pick(fate === "damaged" ? damagedKinds : KINDS);
    const value = fate === "damaged" ? "intact" : "value";
    const lineOf = (line: string) => line.replace("#", name).replace("$", value);
    return {
      name,
      fate,
      hasFields,
      create: create.map(lineOf),
      change: lineOf(random.pick(changes)),
    };
  });
  const withFate = (wanted: (typeof FATES)[number]) => keys.filter(({ fate }) => fate === wanted);
  const expiring = (start: number) =>
    keys.flatMap(({ name, fate, hasFields }) => {
      const time = start + random.below(LIFE_MS);
      if (fate === "expires") return [`PEXPIREAT ${name} ${time}`];
      if (!hasFields) return [];
      const isWhole = fate !== "damaged" && random.chance(0.5);
      return [
        `HSET ${name} t 1`,
        `HPEXPIREAT ${name} ${time} FIELDS ${isWhole ? "3 t a n" : "1 t"}`,
      ];
    });
  return { random, withFate, create: keys.flatMap(({ create }) => create), expiring };
}

const namesIn = (text: string) =>
  Array.from(text.matchAll(/"(key\d+)"/g), ([, name]) => name).sort();

describe.for(Array.from({ length: breadth(1, 10) }, (_, at) => SEED + at))("seed %i", (seed) => {
  it("compare and the cut-over name exactly the damaged keys", async (context) => {
    const [source, target] = [await startSource(context, "valkey-9.1"), await startStandalone()];
    const { random, withFate, create, expiring } = planOf(seed);
    await runLines(source, ...create);
    await startMigration(source, target).shows(FOLLOWING);
    const damaged = withFate("damaged");
    const names = damaged.map(({ name }) => name).sort();
    await runLines(source, ...expiring(Date.now() + 200), "WAIT 1 0");
    for (const { name, change, hasFields } of damaged) {
      const others = hasFields ? [] : [`DEL ${name}`, `PEXPIREAT ${name} ${LATER_MS + 2 ** 44}`];
      await tamper(target, random.pick([change, ...others]));
    }
    // The pause of the cut-over blocks this client for good.
    const { client } = connect(source.port);
    void (async () => {
      for (let round = 0; ; round++, await sleep(50)) {
        const lines = withFate("written").map(({ change }) => change.replace("@", `${round}`));
        await client.pipeline(lines.map((line) => ["call", ...line.split(" ")])).exec();
        if (client.status === "end") return;
      }
    })();
    const { listed } = await compare(source, target);
    const different = listed.filter((line) => !line.startsWith("changing"));
    expect(different.map((line) => line.split(" ")[1]).sort()).toEqual(names);

    // These keys and fields expire while the source is paused, which then does not delete them.
    const end = Date.now() + LIFE_MS;
    await runLines(
      source,
      ...[...withFate("expires"), ...withFate("loses fields")].flatMap(({ name }) => [
        `DEL ${name}`,
        `HSET ${name} a 1 n 1`,
      ]),
    );
    await runLines(source, ...expiring(end - LIFE_MS));
    const summary = await askMigration("cutover", target);
    expect(summary).toContain("The keys were verified against the source");
    expect(namesIn(summary)).toEqual(names);
    await until(() => Date.now() > end);
    await expectSameData(source, target);
    expect(await compare(source, target)).toMatchObject({ code: 0, listed: [], notes: [] });
  });

  it("an import names exactly the damaged keys", async () => {
    const [source, target] = [await startStandalone(), await startStandalone()];
    const { random, withFate, create, expiring } = planOf(seed, WITHOUT_STREAMS);
    const [path, start] = [join(temporaryFolder(), "dump.rdb"), Date.now() + 500];
    // A file has one digest for a hash, so it cannot show damage beside an expired field.
    const damaged = withFate("damaged").map(({ name }) => name);
    const times = expiring(start).filter((line) => !damaged.includes(line.split(" ")[1]!));
    await runLines(source, ...create, ...times);
    await exportFrom(source, path);
    const relay = await relayTo(target, {
      requests: (text) => text.replaceAll("intact", "broken"),
      async beforeReading() {
        await until(() => Date.now() > start + LIFE_MS);
        const refilled = withFate("expires").filter(() => random.chance(0.5));
        await runLines(target, ...withFate("written").map(({ change }) => change));
        await runLines(target, ...refilled.map(({ name }) => `SET ${name} new`));
      },
    });
    expect(namesIn(await importInto(relay, path).catch(String))).toEqual(damaged.sort());
  });
});
