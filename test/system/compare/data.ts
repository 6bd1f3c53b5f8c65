/** Data of every type for `ringlet compare`, damages to it, and a way to run the command. */

import { runInProcess } from "../helpers/run-in-process.ts";
import { type Endpoint, HOST, runLines } from "../migration/servers.ts";

export interface Report {
  readonly code: number | null;
  readonly result: string;
  readonly counts: Readonly<Record<string, number>>;
  /** The listed differences and unverified keys, as sorted lines of "kind name". */
  readonly listed: readonly string[];
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

type Place = string | Pick<Endpoint, "port">;

export const addressOf = (place: Place): string =>
  typeof place === "string" ? place : `${HOST}:${place.port}`;

export async function compare(a: Place, b: Place, ...flags: string[]): Promise<Report> {
  const args = ["compare", addressOf(a), addressOf(b), "--json", ...flags];
  const { code, stdout } = await runInProcess(args);
  const { differences, unverified, ...report } = JSON.parse(stdout);
  const listed = [...differences, ...unverified].map(({ kind, name }) => `${kind} ${name}`);
  return { ...report, code, listed: listed.sort() };
}

/** Creates a user with the given rules, and returns its URL. */
export async function asUser({ client, port }: Endpoint, rules: string): Promise<string> {
  await client.call("ACL", "SETUSER", "user", "reset", "on", ">secret", ...rules.split(" "));
  return `redis://user:secret@${HOST}:${port}`;
}

export const LATER_MS = 4_102_444_800_000;
const MANY = Array.from({ length: 50 }, (_, at) => `e${at}`);

const streamOf = (key: string) => [
  ...MANY.slice(0, 12).map((_, at) => `XADD ${key} ${at + 1}-0 f v`),
  `XGROUP CREATE ${key} g 0`,
  `XREADGROUP GROUP g ann COUNT 10 STREAMS ${key} >`,
  `XDEL ${key} 2-0`,
];

export const KEY_COUNT = 14;

/** `isReversed` adds the elements of unordered types in another order. */
export async function fill(server: Endpoint, isReversed = false): Promise<void> {
  const unordered = isReversed ? MANY.toReversed() : MANY;
  await runLines(
    server,
    "SET string hello",
    "SET empty ",
    "SET number 12",
    "SET lost x",
    "SET retyped x",
    `SET expiring x PXAT ${LATER_MS}`,
    `RPUSH list ${MANY.join(" ")}`,
    `SADD set ${unordered.join(" ")}`,
    `ZADD zset -inf low inf high ${unordered.map((name) => `0.${name.slice(1)}1 ${name}`).join(" ")}`,
    `HSET hash ${unordered.map((name) => `${name} v`).join(" ")}`,
    `PFADD visitors ${unordered.join(" ")}`,
    ...["stream", "pending", "consumers"].flatMap(streamOf),
  );
}

/** Changes keys of fill() without changing the number of keys, or the size of a value. */
export const damage = (server: Endpoint): Promise<void> =>
  runLines(
    server,
    "SET string hellO",
    "DEL lost",
    "SET extra x",
    "DEL retyped",
    "SADD retyped x",
    `PEXPIREAT expiring ${LATER_MS + 1000}`,
    "LMOVE list list LEFT RIGHT",
    "SREM set e49",
    "SADD set other",
    "ZADD zset 0.4910000000000001 e49",
    "HSET hash e49 w",
    "XDEL stream 12-0",
    "XADD stream 13-0 f v",
    "XACK pending g 2-0",
    "XGROUP CREATECONSUMER consumers g bob",
  );

export const DAMAGES = [
  "expiry expiring",
  "missingInA extra",
  "missingInB lost",
  "type retyped",
  ...["consumers", "hash", "list", "pending", "set", "stream", "string", "zset"].map(
    (key) => `value ${key}`,
  ),
];
