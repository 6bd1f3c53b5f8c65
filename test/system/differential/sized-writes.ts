/** Calls of every write command on values of a given size, for size-effects.ts. */
import type { Argument } from "../../unit/store/harness.ts";

type Words = Argument[];

const times = (size: number, item: (i: number) => Words): Words =>
  Array.from({ length: size }, (_, i) => item(i)).flat();

/** The commands that create each key. The key `none` is missing. */
export const VALUES: Record<string, (size: number) => Words[]> = {
  old: () => [["SET", "old", 1, "EX", 9000]],
  text: (size) => [["SETRANGE", "text", Math.min(size * 500, 2_000_000), "x"]],
  hll: (size) => [["PFADD", "hll", ...times(size, (i) => [i])]],
  hash: (size) => [["HSET", "hash", ...times(size, (i) => [`m${i}`, i])]],
  set: (size) => [["SADD", "set", ...times(size, (i) => [`m${i}`])]],
  zset: (size) => [["ZADD", "zset", ...times(size, (i) => [1, `m${i}`])]],
  geo: (size) => [["GEOADD", "geo", ...times(size, (i) => [13 + i / size, 52, `m${i}`])]],
  list: (size) => [["RPUSH", "list", ...times(size - 1, () => [7]), 8]],
  stream: (size) => [
    ...Array.from({ length: size }, (_, i) => ["XADD", "stream", `${i + 1}-0`, "f", "v"]),
    ["XGROUP", "CREATE", "stream", "g", 0],
    ["XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "STREAMS", "stream", ">"],
  ],
};

const COLLECTIONS = ["hash", "set", "zset", "list", "stream"];
const ofEachType = (rest: string) => ["text", ...COLLECTIONS].map((key) => `${key} ${rest}`.trim());
const FAR = 4_000_000_000;

/**
 * The arguments by command names. ALL is the size, MOST is one less, and NAMES are all members or
 * fields. DUMPED is the DUMP of `set`.
 */
const CALLS: Record<string, readonly string[]> = {
  "del unlink": ofEachType(""),
  "expire pexpire": ["stream 900000", "hash -1"],
  expireat: [`set ${FAR}`],
  pexpireat: [`text ${FAR}000`],
  persist: ["old", "list"],
  copy: [...ofEachType("none"), "zset old REPLACE", "set old", "hash none DB 1"],
  move: ["zset 1"],
  "rename renamenx": ["stream none", "set list"],
  restore: ["none 0 DUMPED", "set 0 DUMPED REPLACE"],
  sort: ["list STORE none", "list STORE list", "set ALPHA LIMIT 0 0 STORE old", "list"],
  "append getset set setnx mset msetnx": ["text v", "none v"],
  "setex psetex": ["zset 900000 v"],
  msetex: ["2 text v none v EX 9000"],
  "getdel delex": ["text"],
  getex: ["text EX 9000"],
  increx: ["old", "old EX 9000", "none BYFLOAT 1 EX 9000 ENX", "old PERSIST", "none UBOUND 0"],
  "incr decr": ["old"],
  "incrby decrby incrbyfloat": ["old 2"],
  "setrange setbit": ["text ALL 1"],
  bitfield: ["text SET u8 0 7", "text GET u8 0"],
  bitop: ["NOT none text", "XOR text text old"],
  pfadd: ["hll NAMES", "hll 0"],
  pfmerge: ["none hll hll"],
  "hset hmset hsetnx hincrby hincrbyfloat": ["hash m1 2"],
  hdel: ["hash NAMES", "hash x"],
  "hexpire hpexpire": ["hash 900000 FIELDS ALL NAMES"],
  hexpireat: [`hash ${FAR} FIELDS ALL NAMES`],
  hpexpireat: [`hash ${FAR}000 FIELDS ALL NAMES`],
  "hgetdel hpersist": ["hash FIELDS ALL NAMES"],
  hgetex: ["hash EX 9000 FIELDS ALL NAMES"],
  hsetex: ["hash EX 9000 FIELDS 1 m1 v"],
  "lpush rpush lpushx rpushx": ["list NAMES"],
  "lpop rpop": ["list MOST", "list ALL"],
  "blpop brpop": ["none list 1"],
  lmpop: ["2 none list LEFT COUNT MOST", "1 list RIGHT COUNT ALL"],
  blmpop: ["1 2 none list LEFT COUNT MOST", "1 1 list RIGHT COUNT ALL"],
  lmove: ["list none LEFT RIGHT", "list list LEFT RIGHT"],
  blmove: ["list none LEFT RIGHT 1"],
  rpoplpush: ["list none"],
  brpoplpush: ["list none 1"],
  linsert: ["list BEFORE 8 x", "list BEFORE 9 x"],
  lrem: ["list 0 7", "list 0 8", "list 0 9"],
  lset: ["list MOST x"],
  ltrim: ["list 1 1", "list 1 0", "list 0 -1"],
  sadd: ["none NAMES", "set x"],
  srem: ["set NAMES", "set x"],
  smove: ["set none m1"],
  spop: ["set MOST", "set ALL"],
  "sunionstore sinterstore sdiffstore": ["none set", "old set set", "set set none"],
  "zadd zincrby": ["zset 2 m1"],
  zrem: ["zset NAMES", "zset x"],
  "zpopmin zpopmax": ["zset MOST", "zset ALL"],
  "bzpopmin bzpopmax": ["none zset 1"],
  zmpop: ["2 none zset MIN COUNT MOST", "1 zset MAX COUNT ALL"],
  bzmpop: ["1 2 none zset MIN COUNT MOST", "1 1 zset MAX COUNT ALL"],
  zremrangebyrank: ["zset 1 -1", "zset 0 -1"],
  zremrangebyscore: ["zset 1 1", "zset 2 3"],
  zremrangebylex: ["zset (m0 +", "zset - +"],
  zrangestore: ["none zset 0 -1", "zset zset 1 -1", "old zset 1 0"],
  "zunionstore zinterstore zdiffstore": ["none 1 zset", "old 2 zset set", "zset 2 zset none"],
  geoadd: ["geo 1 1 x"],
  georadius: ["geo 13 52 500 km STORE none", "geo 1 1 1 m STOREDIST old"],
  georadiusbymember: ["geo m1 500 km STORE geo"],
  geosearchstore: ["none geo FROMMEMBER m1 BYRADIUS 500 km"],
  xadd: [
    "stream * f v",
    "stream MAXLEN 1 * f v",
    "stream MAXLEN ALL * f v",
    "stream MINID 1 * f v",
    "stream DELREF MAXLEN ALL * f v",
    "none MAXLEN 0 * f v",
  ],
  xtrim: ["stream MAXLEN 1", "stream MAXLEN ALL", "stream DELREF MAXLEN 0"],
  xdel: ["stream 2-0", "stream 2-1"],
  xdelex: ["stream IDS 1 1-0", "stream ACKED IDS 1 1-0"],
  xackdel: ["stream g IDS 1 1-0"],
  xnack: ["stream g FAIL IDS 1 1-0"],
  xack: ["stream g 1-0"],
  xclaim: ["stream g d 0 1-0"],
  xautoclaim: ["stream g d 0 0", "stream g c 900000 0"],
  xreadgroup: ["GROUP g d STREAMS stream >", "GROUP g c STREAMS stream 0"],
  xsetid: [`stream ${FAR}-0`],
  "xgroup|create": ["stream h $", "none g $ MKSTREAM"],
  "xgroup|createconsumer": ["stream g d"],
  "xgroup|delconsumer": ["stream g c"],
  "xgroup|destroy": ["stream g"],
  "xgroup|setid": ["stream g 0"],
};

/** Series of writes, after which a stream may look as if only its groups had changed. */
export const STREAM_SERIES = [
  "XACK stream g 1-0 ; XREADGROUP GROUP g c STREAMS stream > ; XACK stream g 2-0",
  "XACK stream g 1-0 ; XADD stream * f v ; XACK stream g 2-0",
  "XGROUP CREATE stream h 0 ; XACKDEL stream g ACKED IDS 1 1-0",
  `XADD stream ${FAR}-0 f v ; XDEL stream ${FAR}-0 ; XACK stream g 1-0`,
  "EXPIRE stream 9000 ; PERSIST stream ; XACK stream g 1-0",
  "COPY stream none ; RENAME none stream ; XACK stream g 1-0",
];

/** Returns the calls of a command. `name` is "parent|subcommand" for a subcommand. */
export function callsOf(name: string): string[] {
  const calls = Object.entries(CALLS).find(([names]) => names.split(" ").includes(name))?.[1];
  if (calls === undefined) throw new Error(`add calls of ${name} to sized-writes.ts`);
  return calls.map((call) => `${name.replace("|", " ").toUpperCase()} ${call}`);
}

export const wordsOf = (call: string, size: number, dumped: string): Words =>
  call.split(" ").flatMap((word) => {
    if (word === "NAMES") return times(size, (i) => [`m${i}`]);
    return { ALL: size, MOST: size - 1, DUMPED: dumped }[word] ?? word;
  });
