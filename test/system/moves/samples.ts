/** The keys that do not change during a move: all types, and sizes around the thresholds in src/. */
import { protocolText, unfriendlyBytes, unfriendlyKey } from "../../unfriendly-data.ts";
import { FILTER_ITEMS, inGroups, keyName } from "./checker.ts";
import { type Command, connected } from "./connection.ts";

/** Data that some servers or ways cannot take. */
export type Feature = "modules" | "field expiry" | "disputed stream lengths";

export interface Sample {
  readonly database: number;
  readonly key: string;
  readonly commands: readonly Command[];
  readonly needs?: Feature | undefined;
}

export const range = (length: number, first = 0): number[] =>
  Array.from({ length }, (_, at) => first + at);

/** Returns unfriendly bytes, one character for each. They can hardly be compressed. */
export const noise = (length: number, seed: string | number): string =>
  unfriendlyBytes(seed, length).toString("latin1");

/** An expiry time in 2096. */
export const LATER = 4_000_000_000_123;

const KIB = 1024;
const MIB = 1024 * KIB;

/** Stands for the key in the commands of a sample. */
const KEY = "<key>";

function sample(key: string, ...commands: (Command | string)[]): Sample {
  const wordsOf = (command: Command | string) =>
    typeof command === "string" ? command.split(" ") : command;
  return {
    database: 0,
    key,
    commands: commands.map((one) => wordsOf(one).map((word) => (word === KEY ? key : word))),
  };
}

const needing = (needs: Feature, ...samples: Sample[]): Sample[] =>
  samples.map((one) => ({ ...one, needs }));

const inDatabase = (database: number, ...samples: Sample[]): Sample[] =>
  samples.map((one) => ({ ...one, database }));

export const COLLECTIONS = ["list", "set", "zset", "hash", "stream"] as const;
export type CollectionType = (typeof COLLECTIONS)[number];

/** Returns the commands that add elements. `first` numbers the scores, fields and entry IDs. */
export function adding(
  type: CollectionType,
  key: string,
  elements: readonly string[],
  first = 1,
): Command[] {
  if (type === "stream") {
    return elements.map((element, at) => ["XADD", key, `${first + at}-1`, "f", element]);
  }
  const name = { list: "RPUSH", set: "SADD", zset: "ZADD", hash: "HSET" }[type];
  const items = elements.map((element, at) => {
    if (type === "zset") return [first + at, element];
    return type === "hash" ? [`f${first + at}`, element] : [element];
  });
  const perCommand = Math.ceil(Math.min(500, (256 * KIB) / (elements[0]!.length + 1)));
  return inGroups(items, perCommand).map((group) => [name, key, ...group.flat()]);
}

/** Returns a collection of `count` different elements of `bytes` bytes each. */
function collection(type: CollectionType, count: number, bytes: number, key?: string): Sample {
  const name = key ?? `${type} of ${count} x ${bytes}`;
  const elements = range(count).map((at) => String(at).padEnd(bytes, noise(bytes, at % 7)));
  return sample(name, ...adding(type, name, elements));
}

const expiring = (one: Sample, at: number | string = LATER): Sample => ({
  ...one,
  commands: [...one.commands, ["PEXPIREAT", one.key, at]],
});

const string = (bytes: number): Sample =>
  sample(`string of ${bytes}`, ["SET", KEY, noise(bytes, 0)]);

/** Integers at the limits of each encoding, and texts that only look like integers. */
const NUMBERS = [
  ...[7n, 12n, 15n, 23n, 31n, 53n, 63n].flatMap((bits) =>
    [2n ** bits - 1n, 2n ** bits, -(2n ** bits), -(2n ** bits) - 1n].map(String),
  ),
  ...["0", "-0", "007", "+1", "1.0", "1e3", " 1", ""],
];

const SCORES = ["-inf", "+inf", "0", "0.1", "-1e300", "5e-324", "9007199254740993", "3.0000001"];
const ALL_BYTES = String.fromCharCode(...range(256));

const entries = (count: number): Command[] => adding("stream", KEY, range(count).map(String));
const READ = "XREADGROUP GROUP readers";

/** A stream of ten entries that are all pending. */
const pending = (key: string, ...then: string[]): Sample =>
  sample(
    key,
    ...entries(10),
    `XGROUP CREATE ${KEY} readers 0`,
    `${READ} ada COUNT 7 STREAMS ${KEY} >`,
    `${READ} bob STREAMS ${KEY} >`,
    ...then,
  );

const json = (key: string, value: unknown): Sample =>
  sample(key, ["JSON.SET", KEY, "$", Buffer.from(JSON.stringify(value)).toString("latin1")]);

const filter = (key: string, reserve: string, items: number): Sample =>
  sample(key, `BF.RESERVE ${KEY} ${reserve}`, ["BF.MADD", KEY, ...FILTER_ITEMS.slice(0, items)]);

const hyperLogLog = (key: string, count: number): Sample =>
  sample(key, ["PFADD", KEY, ...range(count)]);

/** One key of each type and kind, and one collection of each type that travels in parts. */
export const ALL_TYPES: readonly Sample[] = [
  ...[0, 1, 21, 20_000].map(string),
  sample("compressible", ["SET", KEY, "abc".repeat(30_000)]),
  sample("like a protocol", ["SET", KEY, protocolText(0, 5000)]),
  sample("bitmap", `SETBIT ${KEY} 70000 1`),
  ...NUMBERS.map((number) => sample(`number ${number}`, ["SET", KEY, number])),
  ...["", ALL_BYTES, "\r\n", "\xff\xfe", "12", "{}", "a{b}c", unfriendlyKey("key")].map((key) =>
    sample(key, ["SET", KEY, ALL_BYTES]),
  ),
  sample("counter", `INCRBY ${KEY} 9007199254740993`, `DECR ${KEY}`, `DECR ${KEY}`),
  sample("decimal counter", `INCRBYFLOAT ${KEY} 0.5`, `INCRBYFLOAT ${KEY} 10.25`),
  sample("counting fields", `HINCRBY ${KEY} a 5`, `HINCRBYFLOAT ${KEY} b 1.5`, `HSET ${KEY} c d`),
  sample("counting scores", `ZINCRBY ${KEY} 1.5 a`, `ZINCRBY ${KEY} 2 a`, `ZADD ${KEY} 1 b`),
  expiring(sample("expiring counter", `INCR ${KEY}`)),
  expiring(sample("expiring string", `SET ${KEY} value`)),
  // Ringlet rounds the times from 2^45 on, except the maximum.
  expiring(sample("expiring in 3084", `SET ${KEY} value`), 2 ** 45 - 1),
  expiring(sample("expiring at the maximum", `SET ${KEY} value`), "9223372036854775807"),
  hyperLogLog("sparse HyperLogLog", 50),
  hyperLogLog("dense HyperLogLog", 3000),
  sample("places", `GEOADD ${KEY} 13.361389 38.115556 Palermo 15.087269 37.502669 Catania`),
  sample("scores", ["ZADD", KEY, ...SCORES.flatMap((score) => [score, `at ${score}`])]),
  sample("equal scores", `ZADD ${KEY} 1 c 1 a 1 b`),
  sample("set of integers", `SADD ${KEY} 1 -70000 5000000000`),
  sample("list of duplicates", `RPUSH ${KEY} a a b a`, `LPUSH ${KEY} b`, `LSET ${KEY} 2 c`),
  sample("set after removals", `SADD ${KEY} a b c`, `SREM ${KEY} a b`, `SADD ${KEY} a`),
  sample("hash after removals", `HSET ${KEY} a 1 b 2`, `HDEL ${KEY} a`, ["HSET", KEY, "", ""]),
  sample("changed type", `SADD ${KEY} a b`, `DEL ${KEY}`, `RPUSH ${KEY} c`),
  ...COLLECTIONS.flatMap((type) => [
    sample(`${type} of odd values`, ...adding(type, KEY, [...NUMBERS, ALL_BYTES])),
    expiring(collection(type, 3, 5)),
    collection(type, type === "stream" ? 101 : 1001, type === "stream" ? 700 : 70),
  ]),
  ...needing(
    "field expiry",
    sample("expiring fields", `HSET ${KEY} a 1 b 2 c 3`, `HPEXPIREAT ${KEY} ${LATER} FIELDS 2 a c`),
    expiring(
      sample("expiring twice", `HSET ${KEY} a 1`, `HPEXPIREAT ${KEY} ${LATER - 5} FIELDS 1 a`),
    ),
  ),
  pending(
    "pending entries",
    `XACK ${KEY} readers 2-1`,
    `XCLAIM ${KEY} readers bob 0 3-1 RETRYCOUNT 5`,
  ),
  pending("pending but trimmed", `XTRIM ${KEY} MAXLEN 4`),
  pending("pending but deleted", `XDEL ${KEY} 3-1 10-1`),
  pending("pending but emptied", `XTRIM ${KEY} MAXLEN 0`),
  pending("two groups", `XGROUP CREATE ${KEY} others 5-1 ENTRIESREAD 5`),
  pending("idle consumer", `XGROUP CREATECONSUMER ${KEY} readers eve`),
  sample("stream without entries", `XGROUP CREATE ${KEY} readers $ MKSTREAM`),
  sample(
    "stream with a later ID",
    ...entries(2),
    `XSETID ${KEY} 99-9 ENTRIESADDED 7 MAXDELETEDID 50-0`,
  ),
  sample("stream of repeated fields", `XADD ${KEY} 1-1 f 1 f 2 g 3`, `XADD ${KEY} 1-2 g 4`),
  ...needing(
    "modules",
    json("document", { z: [1, 2.5, null, true, { "": "é\n" }], a: {}, n: -(2 ** 53 - 1) }),
    json("scalar document", "text"),
    expiring(
      json(
        "long document",
        range(700).map((id) => ({ id, name: `name ${id}` })),
      ),
    ),
    filter("filter", "0.01 100", 50),
    expiring(filter("grown filter", "0.01 20 EXPANSION 3", 400)),
    filter("filter in parts", "0.001 200000 NONSCALING", 500),
    sample("empty filter", `BF.RESERVE ${KEY} 0.01 100`),
    sample("suggestions", `FT.SUGADD ${KEY} sun 2 PAYLOAD star`, `FT.SUGADD ${KEY} sea 1`),
  ),
  // The only key of a database follows that of the previous database in every format.
  ...[1, 2].flatMap((database) =>
    inDatabase(database, collection("set", 300 + database, 70, "twin")),
  ),
  ...[3, 4].flatMap((database) => inDatabase(database, collection("list", database, 3, "twin"))),
  ...inDatabase(5, sample("twin", `SET ${KEY} text`)),
  ...inDatabase(15, collection("hash", 2, 3, ""), collection("zset", 2, 3, ALL_BYTES)),
];

/** Returns each limit, and the next larger size. */
const around = (...limits: number[]): number[] => limits.flatMap((limit) => [limit, limit + 1]);

/**
 * Sizes at which a sender or receiver takes another path:
 *
 * | size | where |
 * |---|---|
 * | 100 entries, 4 KiB | the packs of a stream (rdb/write-stream.ts) |
 * | 128 and 512 elements, 64 bytes | the listpack and intset settings |
 * | 250, 256, 1,000 and 10,000 elements | rdb/dump-value.ts, rdb/read-value.ts |
 * | 499 pairs, 998 elements, 64 KiB, 256 KiB | one command (value-commands.ts, assembly/rdb/commands.ts) |
 * | 20, 63 and 16,383 bytes | compression, and the length prefixes of RDB |
 * | 2,048 and 4,000 bytes, 128 KiB | save/table-copy.ts, rdb/dump-value.ts, rdb/value-batch.ts |
 * | 16 KiB and 64 KiB | whole states and pages (table-pages.ts) |
 * | 1 MiB, names of 4 KiB | assembly/rdb/regions.ts, the frames of merge-states.ts |
 * | 4 MiB, 16 MiB | pipelines (value-reader.ts), plain-records.ts and state-frames.ts |
 * | 2,000 and 4,096 keys | the pages of SCAN and MDUMP |
 */
export function thresholds(): Sample[] {
  const lengths = around(20, 63, 2048, 4000, 16_383, 64 * KIB, 128 * KIB, 256 * KIB, MIB);
  const counts = (type: CollectionType) =>
    type === "stream"
      ? around(100, 1000)
      : around(128, 250, 256, 512, 1000, type === "list" || type === "set" ? 998 : 499);
  return [
    ...lengths.filter((bytes) => bytes !== 21).map(string),
    ...around(4 * KIB).map((bytes) => sample(noise(bytes, "name"), `SET ${KEY} value`)),
    ...COLLECTIONS.flatMap((type) => [
      ...counts(type).map((count) => collection(type, count, 6)),
      ...around(64, 4 * KIB, 64 * KIB).map((bytes) => collection(type, 2, bytes)),
      collection(type, 2, 256 * KIB + 1),
      ...[15, 17, 63, 65].map((count) => collection(type, count, KIB)),
      expiring(collection(type, 300, 4 * KIB)),
    ]),
    ...around(512).map((count) => sample(`${count} integers`, ["SADD", KEY, ...range(count)])),
    collection("set", 10_001, 6),
    collection("list", 70, 64 * KIB),
    collection("hash", 270, 64 * KIB),
    ...[16_377, 16_379].map((bytes) => collection("stream", 2, bytes)),
    ...needing("disputed stream lengths", collection("stream", 2, 16_378)),
    sample(
      "long pending list",
      ...entries(1200),
      `XGROUP CREATE ${KEY} readers 0`,
      `${READ} ada STREAMS ${KEY} >`,
      `XTRIM ${KEY} MAXLEN 100`,
    ),
    ...needing(
      "field expiry",
      sample(
        "many expiring fields",
        ...adding("hash", KEY, range(1100).map(String)),
        ...range(11).map((at) => {
          const fields = range(50, at * 100 + 1).map((field) => `f${field}`);
          return ["HPEXPIREAT", KEY, LATER + at, "FIELDS", fields.length, ...fields];
        }),
      ),
    ),
    ...needing(
      "modules",
      json(
        "document of 1 MiB",
        range(300).map((id) => ({ id, text: "x".repeat(4 * KIB) })),
      ),
      filter("filter of 9 MiB", "0.001 5000000", 500),
    ),
    ...inDatabase(6, ...range(4200).map((at) => sample(`key ${at}`, ["SET", KEY, at]))),
  ];
}

/** Writes the samples, and keys that are deleted again. Returns the names of the samples. */
export async function writeSamples(
  server: { readonly port: number },
  samples: readonly Sample[],
): Promise<string[]> {
  const deleted = COLLECTIONS.flatMap((type) => adding(type, `deleted ${type}`, ["a"]));
  await connected(server, async (connection) => {
    await connection.askAll([...deleted, ...deleted.map(([, key]) => ["DEL", key!])]);
    for (const database of new Set(samples.map((one) => one.database))) {
      await connection.ask("SELECT", database);
      const own = samples.filter((one) => one.database === database);
      await connection.askAll(own.flatMap(({ commands }) => commands));
    }
  });
  return samples.map(({ database, key }) => keyName(database, key));
}
