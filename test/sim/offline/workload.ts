/** The writes of a run of offline pages, and the reads that list the contents of a room. */

import type { Random } from "../../../src/sim/random.ts";
import { type Command, describe, expires, journalOf } from "../checkers/offline/room.ts";

/** The time to live of the keys that outlast a run, in ms. */
export const LONG_TTL_MS = 3_600_000;
/** The longest time to live of the keys that expire during a run, in ms. */
export const SHORT_TTL_MS = 1500;
/** The size of a large value. Two of them make the server split a commit into several pushes. */
const LARGE_BYTES = 140_000;

/** Returns the commands of a write in one room. The first one adds `id` to the journal. */
export function drawCommands(random: Random, room: string, id: number, isLarge: boolean) {
  const value = `v${id}`;
  const name = () => `n${random.below(4)}`;
  const short = () => String(1 + random.below(SHORT_TTL_MS));
  const choices: (() => Command[])[] = [
    () => [["INCRBY", `${room}counter`, String(id + 1)]],
    () => [["APPEND", `${room}text`, value]],
    () => [["SET", `${room}text`, value]],
    // INCRBY and RENAME fail or succeed depending on the writes of others.
    () => [["SET", `${room}mixed`, random.pick([value, String(id)])]],
    () => [["INCRBY", `${room}mixed`, "1"]],
    () => [["RENAME", `${room}text`, `${room}renamed`]],
    () => [["DEL", room + random.pick(["counter", "hash", "set", "scores", "stream", "done"])]],
    () => [["RPUSH", `${room}queue`, value]],
    () => [["LMOVE", `${room}queue`, `${room}done`, "LEFT", "RIGHT"]],
    () => [["HSET", `${room}hash`, name(), value]],
    () => [["HDEL", `${room}hash`, name()]],
    () => [["SADD", `${room}set`, name()]],
    () => [["SREM", `${room}set`, name()]],
    () => [["ZINCRBY", `${room}scores`, String(id), name()]],
    () => [["XADD", `${room}stream`, `${id + 1}-0`, "field", value]],
    () => [["SET", `${room}expiring-late`, value, "PX", String(LONG_TTL_MS)]],
    () => [["SET", `${room}expiring-soon`, value, "PX", short()]],
    () => [["PERSIST", `${room}expiring-soon`]],
    () => [["APPEND", `${room}expiring-soon`, value]],
    () => [
      ["HSET", `${room}expiring-fields`, name(), value],
      ["HPEXPIRE", `${room}expiring-fields`, short(), "FIELDS", "1", name()],
    ],
    () => [["HPEXPIRE", `${room}expiring-fields`, String(LONG_TTL_MS), "FIELDS", "1", name()]],
    // Consumer groups change without a change of the stream's entries.
    () => [["XGROUP", "CREATE", `${room}expiring-groups`, `g${random.u32()}`, "0", "MKSTREAM"]],
  ];
  const commands: Command[] = [["RPUSH", journalOf(room), String(id)]];
  for (let count = random.below(4); count > 0; count--) commands.push(...random.pick(choices)());
  if (isLarge && random.chance(0.15)) {
    commands.push(["SETRANGE", `${room}large${random.below(3)}`, String(LARGE_BYTES), value]);
  }
  return commands;
}

/**
 * Lists the contents of a room. The generator yields read commands, and takes their replies in the
 * form of RESP2 or RESP3, so that it works for pages and for servers.
 */
export function* readRoom(room: string): Generator<Command, Map<string, string>, unknown> {
  const contents = new Map<string, string>();
  for (const key of (yield ["KEYS", `${room}*`]) as string[]) {
    const type = (yield ["TYPE", key]) as string;
    const [name, ...rest] = READS[type]!;
    const reply = yield [name!, key, ...rest];
    let text = describe(type, itemsOf(type, reply));
    if (expires(key)) text += ` until ${yield ["PEXPIRETIME", key]}`;
    if (expires(key) && type === "stream") text += flat(yield ["XINFO", "GROUPS", key]).join();
    if (expires(key) && type === "hash") {
      text += flat(yield ["HPEXPIRETIME", key, "FIELDS", "4", "n0", "n1", "n2", "n3"]).join();
    }
    contents.set(key, text);
  }
  return contents;
}

const READS: Readonly<Record<string, Command>> = {
  string: ["GET"],
  list: ["LRANGE", "0", "-1"],
  hash: ["HGETALL"],
  set: ["SMEMBERS"],
  zset: ["ZRANGE", "0", "-1", "WITHSCORES"],
  stream: ["XRANGE", "-", "+"],
};

function itemsOf(type: string, reply: unknown): string[] {
  if (type === "stream") return (reply as unknown[]).map((entry) => flat(entry).join(","));
  const words = flat(reply);
  if (type === "string" || type === "list") return words;
  if (type === "set") return words.map((word) => `${word}=`);
  return words.flatMap((word, at) => (at % 2 === 0 ? `${word}=${words[at + 1]}` : []));
}

function flat(reply: unknown): string[] {
  if (typeof reply !== "object" || reply === null) return [String(reply)];
  const items = Symbol.iterator in reply ? [...(reply as unknown[])] : Object.entries(reply);
  return items.flatMap(flat);
}
