/**
 * The commands that a replica runs itself. The reply of each depends only on the contents of the keys
 * that it names, and not on the time, the member or a cursor. They are imported one by one, so that
 * bundles do not include the commands that write.
 */
import { bitcount } from "../commands/bitmap/bitcount.ts";
import { bitfieldRo } from "../commands/bitmap/bitfield-ro.ts";
import { bitpos } from "../commands/bitmap/bitpos.ts";
import { getbit } from "../commands/bitmap/getbit.ts";
import { bfCard } from "../commands/bloom/card.ts";
import { bfExists } from "../commands/bloom/exists.ts";
import { bfMexists } from "../commands/bloom/mexists.ts";
import { exists } from "../commands/generic/exists.ts";
import { expiretime } from "../commands/generic/expiretime.ts";
import { pexpiretime } from "../commands/generic/pexpiretime.ts";
import { type } from "../commands/generic/type.ts";
import { geodist } from "../commands/geo/geodist.ts";
import { geohash } from "../commands/geo/geohash.ts";
import { geopos } from "../commands/geo/geopos.ts";
import { georadiusRo } from "../commands/geo/georadius-ro.ts";
import { georadiusbymemberRo } from "../commands/geo/georadiusbymember-ro.ts";
import { geosearch } from "../commands/geo/geosearch.ts";
import { hexists } from "../commands/hash/hexists.ts";
import { hexpiretime } from "../commands/hash/hexpiretime.ts";
import { hget } from "../commands/hash/hget.ts";
import { hgetall } from "../commands/hash/hgetall.ts";
import { hkeys } from "../commands/hash/hkeys.ts";
import { hlen } from "../commands/hash/hlen.ts";
import { hmget } from "../commands/hash/hmget.ts";
import { hpexpiretime } from "../commands/hash/hpexpiretime.ts";
import { hrandfield } from "../commands/hash/hrandfield.ts";
import { hstrlen } from "../commands/hash/hstrlen.ts";
import { hvals } from "../commands/hash/hvals.ts";
import { pfcount } from "../commands/hyperloglog/pfcount.ts";
import { jsonArrindex } from "../commands/json/arrindex.ts";
import { jsonArrlen } from "../commands/json/arrlen.ts";
import { jsonGet } from "../commands/json/get.ts";
import { jsonMget } from "../commands/json/mget.ts";
import { jsonObjkeys } from "../commands/json/objkeys.ts";
import { jsonObjlen } from "../commands/json/objlen.ts";
import { jsonResp } from "../commands/json/resp.ts";
import { jsonStrlen } from "../commands/json/strlen.ts";
import { jsonType } from "../commands/json/type.ts";
import { lindex } from "../commands/list/lindex.ts";
import { llen } from "../commands/list/llen.ts";
import { lpos } from "../commands/list/lpos.ts";
import { lrange } from "../commands/list/lrange.ts";
import { scard } from "../commands/set/scard.ts";
import { sdiff } from "../commands/set/sdiff.ts";
import { sinter } from "../commands/set/sinter.ts";
import { sintercard } from "../commands/set/sintercard.ts";
import { sismember } from "../commands/set/sismember.ts";
import { smembers } from "../commands/set/smembers.ts";
import { smismember } from "../commands/set/smismember.ts";
import { srandmember } from "../commands/set/srandmember.ts";
import { sunion } from "../commands/set/sunion.ts";
import { zcard } from "../commands/sorted-set/zcard.ts";
import { zcount } from "../commands/sorted-set/zcount.ts";
import { zdiff } from "../commands/sorted-set/zdiff.ts";
import { zinter } from "../commands/sorted-set/zinter.ts";
import { zintercard } from "../commands/sorted-set/zintercard.ts";
import { zlexcount } from "../commands/sorted-set/zlexcount.ts";
import { zmscore } from "../commands/sorted-set/zmscore.ts";
import { zrandmember } from "../commands/sorted-set/zrandmember.ts";
import { zrange } from "../commands/sorted-set/zrange.ts";
import { zrangebylex } from "../commands/sorted-set/zrangebylex.ts";
import { zrangebyscore } from "../commands/sorted-set/zrangebyscore.ts";
import { zrank } from "../commands/sorted-set/zrank.ts";
import { zrevrange } from "../commands/sorted-set/zrevrange.ts";
import { zrevrangebylex } from "../commands/sorted-set/zrevrangebylex.ts";
import { zrevrangebyscore } from "../commands/sorted-set/zrevrangebyscore.ts";
import { zrevrank } from "../commands/sorted-set/zrevrank.ts";
import { zscore } from "../commands/sorted-set/zscore.ts";
import { zunion } from "../commands/sorted-set/zunion.ts";
import { xlen } from "../commands/stream/xlen.ts";
import { xrange } from "../commands/stream/xrange.ts";
import { xread } from "../commands/stream/xread.ts";
import { xrevrange } from "../commands/stream/xrevrange.ts";
import { digest } from "../commands/string/digest.ts";
import { get } from "../commands/string/get.ts";
import { getrange } from "../commands/string/getrange.ts";
import { lcs } from "../commands/string/lcs.ts";
import { mget } from "../commands/string/mget.ts";
import { strlen } from "../commands/string/strlen.ts";
import { substr } from "../commands/string/substr.ts";
import type { Command } from "../store/command.ts";

export const localCommands: readonly Command[] = [
  ...[bitcount, bitfieldRo, bitpos, getbit],
  ...[bfCard, bfExists, bfMexists],
  ...[exists, expiretime, pexpiretime, type],
  ...[geodist, geohash, geopos, georadiusRo, georadiusbymemberRo, geosearch],
  ...[
    hexists,
    hexpiretime,
    hget,
    hgetall,
    hkeys,
    hlen,
    hmget,
    hpexpiretime,
    hrandfield,
    hstrlen,
    hvals,
  ],
  ...[pfcount],
  ...[
    jsonArrindex,
    jsonArrlen,
    jsonGet,
    jsonMget,
    jsonObjkeys,
    jsonObjlen,
    jsonResp,
    jsonStrlen,
    jsonType,
  ],
  ...[lindex, llen, lpos, lrange],
  ...[scard, sdiff, sinter, sintercard, sismember, smembers, smismember, srandmember, sunion],
  ...[
    zcard,
    zcount,
    zdiff,
    zinter,
    zintercard,
    zlexcount,
    zmscore,
    zrandmember,
    zrange,
    zrangebylex,
    zrangebyscore,
    zrank,
    zrevrange,
    zrevrangebylex,
    zrevrangebyscore,
    zrevrank,
    zscore,
    zunion,
  ],
  ...[xlen, xrange, xread, xrevrange],
  ...[digest, get, getrange, lcs, mget, strlen, substr],
];
