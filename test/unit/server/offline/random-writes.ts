/** Random writes of all types, on few keys, whose collections are often large. */
import { START_MS } from "../../store/store-under-test.ts";

const TYPES = ["hash", "set", "zset", "list", "stream", "text", "json", "bloom"] as const;

/** The keys under "a:" are copied, and those under "b:" are not. */
export const KEYS = ["a:", "a:x", "b:"].flatMap((prefix) => TYPES.map((type) => prefix + type));

export const below = (limit: number): number => Math.floor(Math.random() * limit);
const pick = <T>(items: readonly T[]): T => items[below(items.length)]!;
const times = (count: number, word: () => string): string =>
  Array.from({ length: count }, word).join(" ");

/** Usually returns a key that is named after the type. Renames give it any type. */
const key = (type: (typeof TYPES)[number]): string => pick(["a:", "a:", "a:x", "b:"]) + type;
const anyKey = (): string => pick(KEYS);
const member = (): string => (below(4) === 0 ? `${below(2000)}` : `member-${below(2000)}`);
const value = (): string => `v${below(50)}`.padEnd(below(30) === 0 ? 700 : below(20), "-");
const count = (): number => pick([1, 1, 1, 2, 5, 900]);
const side = (): string => pick(["LEFT", "RIGHT"]);
const ms = (): number => pick([1, 30, 200, 5000, 1e7]);

const ELEMENT_WRITES: readonly (() => string)[] = [
  () => `HSET ${key("hash")} ${times(count(), () => `${member()} ${value()}`)}`,
  () => `HDEL ${key("hash")} ${times(count(), member)}`,
  () => `HINCRBY ${key("hash")} counter ${below(1000)}`,
  () => `HPEXPIRE ${key("hash")} ${ms()} FIELDS 9 ${times(9, member)}`,
  () => `HSETEX ${key("hash")} PX ${ms()} FIELDS 1 ${member()} ${value()}`,
  () => `HPERSIST ${key("hash")} FIELDS 99 ${times(99, member)}`,
  () => `HGETDEL ${key("hash")} FIELDS 3 ${times(3, member)}`,
  () => `SADD ${key("set")} ${times(count(), member)}`,
  () => `SREM ${key("set")} ${times(count(), member)}`,
  () => `SPOP ${key("set")} ${pick([1, 3, 600])}`,
  () => `SMOVE ${key("set")} ${key("set")} ${member()}`,
  () => `ZADD ${key("zset")} ${times(count(), () => `${below(999) / 4} ${member()}`)}`,
  () => `ZINCRBY ${key("zset")} 1.5 ${member()}`,
  () => `ZREM ${key("zset")} ${times(count(), member)}`,
  () => `${pick(["ZPOPMIN", "ZPOPMAX"])} ${key("zset")} ${pick([1, 3, 600])}`,
  () => `ZREMRANGEBYRANK ${key("zset")} ${below(50)} ${below(700)}`,
  () => `ZREMRANGEBYSCORE ${key("zset")} ${below(250)} ${below(250)}`,
  () => `LPUSH ${key("list")} ${times(count(), value)}`,
  () => `RPUSH ${key("list")} ${times(count(), value)}`,
  () => `${pick(["LPOP", "RPOP"])} ${key("list")} ${pick([1, 3, 600])}`,
  () => `LTRIM ${key("list")} ${pick([0, 1, 550])} ${pick([-1, -3, -550])}`,
  () => `LINSERT ${key("list")} ${pick(["BEFORE", "AFTER"])} v${below(50)} ${value()}`,
  () => `LSET ${key("list")} ${below(400) - 200} ${value()}`,
  () => `LREM ${key("list")} ${below(5) - 2} v${below(50)}`,
  () => `LMOVE ${key("list")} ${key("list")} ${side()} ${side()}`,
  () => `XADD ${key("stream")} * field ${value()}`,
  () => `XADD ${key("stream")} MAXLEN ${pick(["= 500", "~ 300"])} * field ${value()}`,
  () => `XTRIM ${key("stream")} MAXLEN ${pick([0, 200, 700])}`,
  () => `XDEL ${key("stream")} ${START_MS + below(100)}-${below(300)}`,
  () => `XGROUP CREATE ${key("stream")} group 0 MKSTREAM`,
  () => `XREADGROUP GROUP group reader-${below(3)} COUNT 5 STREAMS ${key("stream")} >`,
  () => `XAUTOCLAIM ${key("stream")} group other 0 0 COUNT 3`,
  () => `APPEND ${key("text")} ${value()}`,
  () => `SETRANGE ${key("text")} ${pick([0, 99, 70_000])} ${value()}`,
  () => `JSON.SET ${key("json")} $ {"list":[${below(9)}]}`,
  () => `JSON.ARRAPPEND ${key("json")} $.list ${below(9)}`,
  () => `BF.INSERT ${key("bloom")} CAPACITY 20000 ITEMS ${times(3, member)}`,
];

const KEY_WRITES: readonly (() => string)[] = [
  () => `DEL ${anyKey()}`,
  () => `UNLINK ${anyKey()} ${anyKey()}`,
  () => `SET ${anyKey()} ${value()} PX 50`,
  () => `PEXPIRE ${anyKey()} ${ms()}`,
  () => `PEXPIRE ${anyKey()} 1000000`,
  () => `PERSIST ${anyKey()}`,
  () => `RENAME ${anyKey()} ${anyKey()}`,
  () => ((type) => `RENAME ${key(type)} ${key(type)}`)(pick(TYPES)),
  () => ((type) => `COPY ${key(type)} ${key(type)} REPLACE`)(pick(TYPES)),
  () => `MOVE ${anyKey()} 1`,
  () => `${pick(["SUNIONSTORE", "SDIFFSTORE"])} ${times(3, () => key("set"))}`,
  () => `ZUNIONSTORE ${key("zset")} 2 ${key("zset")} ${key("set")}`,
  () => `SORT ${key("set")} ALPHA STORE ${key("list")}`,
];

const single = (): string[] => pick(below(8) === 0 ? KEY_WRITES : ELEMENT_WRITES)().split(" ");

/** Runs the commands in ARGV, each of which follows the number of its words. */
const SCRIPT = `local at = 1
while at <= #ARGV do redis.pcall(unpack(ARGV, at + 1, at + ARGV[at])) at = at + ARGV[at] + 1 end`;
const FILL_STREAM = "for i = 1, 600 do redis.pcall('XADD', KEYS[1], '*', 'field', i) end";

/** Returns commands that make the collections under a prefix large. */
const fill = (prefix: string): string[][] => [
  `HSET ${prefix}hash ${times(600, () => `${member()} ${value()}`)}`.split(" "),
  `SADD ${prefix}set ${times(1200, member)}`.split(" "),
  `ZADD ${prefix}zset ${times(900, () => `${below(250)} ${member()}`)}`.split(" "),
  `RPUSH ${prefix}list ${times(600, value)}`.split(" "),
  ["EVAL", FILL_STREAM, "1", `${prefix}stream`],
];

/** Returns a command, a transaction or a script, and in some rounds many elements of all types. */
export function randomWrite(round: number): string[][] {
  if (round % 40 < 2) return fill(round % 2 === 0 ? "a:" : pick(["a:x", "b:"]));
  const several = () => Array.from({ length: 2 + below(4) }, single);
  switch (below(30)) {
    case 0:
    case 1:
      return [["MULTI"], ...several(), ["EXEC"]];
    case 2:
    case 3:
      return [
        ["EVAL", SCRIPT, "0", ...several().flatMap((words) => [`${words.length}`, ...words])],
      ];
    default:
      return [single()];
  }
}
