/** Large keys of every type, and random writes that change only a few of their elements. */

import type { Endpoint } from "./servers.ts";

export const ELEMENTS = 2000;
const LATER = 4_000_000_000_000;

const CALL = "return redis.call(unpack(ARGV))";

const FILL = `
for i = 1, ARGV[1] do
  redis.call('HSET', 'hash', i, 'value' .. i)
  redis.call('SADD', 'set', i)
  redis.call('ZADD', 'zset', i / 7, i)
  redis.call('RPUSH', 'list', 'item' .. i)
  redis.call('XADD', 'stream', i .. '-0', 'f', i)
end
redis.call('XGROUP', 'CREATE', 'stream', 'g0', 0)
redis.call('SETRANGE', 'string', 1100000, 'end')`;

export const fill = ({ client }: Endpoint) => client.eval(FILL, 0, ELEMENTS);

/** Returns a function that sends a pipeline of random writes. Some of them fail, and change nothing. */
export function writerOf({ client }: Endpoint, releases = false) {
  const below = (end: number) => Math.floor(Math.random() * end);
  const any = () => below(ELEMENTS + 200);
  const id = () => `${below(300)}-0`;
  const group = () => `g${below(3)}`;
  const consumer = () => `c${below(3)}`;
  const key = () => ["hash", "set", "zset", "list", "stream", "string"][below(6)];
  let [next, trimmed] = [ELEMENTS, 0];
  const lines: (() => string)[] = [
    () => `HSET hash ${any()} é\r\n${any()}`,
    () => `HINCRBY hash n${below(5)} 3`,
    () => `HDEL hash ${any()}`,
    () => `HPEXPIREAT hash ${LATER + any()} FIELDS 2 ${below(50)} ${any()}`,
    () => `HPERSIST hash FIELDS 1 ${below(50)}`,
    () => `SETRANGE string ${500 * any()} ${any()}`,
    () => `APPEND string ${any()}`,
    () => `SADD set m${any()}`,
    () => "SPOP set",
    () => `ZINCRBY zset 0.1 ${any()}`,
    () => `ZADD zset -inf m${any()}`,
    () => "ZPOPMIN zset",
    () => `ZREMRANGEBYRANK zset 100 ${100 + below(2)}`,
    () => `LPUSH list head${any()} head${any()}`,
    () => `RPUSH list tail${any()} ${"long".repeat(below(150))}x`,
    () => "LPOP list",
    () => "RPOP list",
    () => "LMOVE list list LEFT RIGHT",
    () => `LSET list ${below(1500)} set${any()}`,
    () => `LINSERT list BEFORE item${any()} new${any()}`,
    () => `LINSERT list AFTER item700 ${"same-place".repeat(below(30))}x`,
    () => `LREM list 1 item${any()}`,
    () => `LTRIM list ${below(2)} -${1 + below(2)}`,
    () => `XADD stream ${++next}-0 f ${any()} g v`,
    () => `XADD stream MINID ${below(4) === 0 ? ++trimmed : 0} ${++next}-0 f v`,
    () => `XDEL stream ${below(9) === 0 ? `${next}-0` : id()}`,
    () => `XREADGROUP GROUP ${group()} ${consumer()} COUNT ${1 + below(4)} STREAMS stream >`,
    () => `XREADGROUP GROUP ${group()} ${consumer()} COUNT 2 STREAMS stream 0`,
    () => `XACK stream ${group()} ${id()} ${id()} ${id()}`,
    () => `XAUTOCLAIM stream ${group()} ${consumer()} 0 ${id()} COUNT 2`,
    () => `XGROUP CREATE stream ${group()} 0`,
    () => `XGROUP ${below(4) ? "CREATECONSUMER" : "DELCONSUMER"} stream ${group()} ${consumer()}`,
    () => (below(6) ? `XGROUP SETID stream g1 ${id()}` : "XGROUP DESTROY stream g2"),
    () => (below(2) ? `PEXPIREAT ${key()} ${LATER + any()}` : `PERSIST ${key()}`),
  ];
  if (releases) lines.push(() => `XNACK stream ${group()} FAIL IDS 1 ${next}-0 FORCE`);
  return async (count: number) => {
    const commands = Array.from({ length: count }, () => lines[below(lines.length)]!().split(" "));
    // The kernel records some changes differently in a script.
    const wrapped = commands.map((words) => (below(3) ? words : ["EVAL", CALL, "0", ...words]));
    await client.pipeline(wrapped.map((words) => ["call", ...words])).exec();
  };
}
