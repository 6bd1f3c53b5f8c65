// Compares blocking commands with redis-server. Several clients of each server run the same steps,
// and must get the same replies in the same order.
import { afterAll, beforeAll, describe, it } from "vitest";
import { Players } from "./players.ts";
import { REDIS_IS_MISSING, redisServerPath } from "./redis-server.ts";

/** See Players.compare(). */
const SCRIPTS: Readonly<Record<string, string>> = {
  "one element for two clients": `
    a? BLPOP k l 0
    b? BRPOP l 0
    c RPUSH l one two three
    a!
    b!
    c LRANGE l 0 -1`,
  "an element that already exists": `
    c RPUSH l x y
    a BLPOP k l 0
    a BRPOP l k 0
    a EXISTS l`,
  "wrong types and invalid timeouts": `
    c SET s x
    a BLPOP k s 0
    a BLPOP k
    a BLPOP k abc
    a BLPOP k -1
    a BLPOP k 0.001
    a BLMOVE k l LEFT UP 0
    a BLMOVE k l LEFT LEFT x
    a BLMOVE s l LEFT LEFT 0
    a BRPOPLPUSH k l -1
    a BRPOPLPUSH k l 0.001
    a BZPOPMIN s 0
    a BZPOPMAX k 0.001`,
  "a chain of moves": `
    a? BLMOVE a b LEFT RIGHT 0
    b? BRPOPLPUSH b c 0
    d? BLPOP c 0
    c LPUSH a x
    a!
    b!
    d!
    c EXISTS a b c`,
  "a cycle of moves": `
    a? BRPOPLPUSH k k 0
    c RPUSH k x y
    a!
    c LRANGE k 0 -1`,
  "a target of another type": `
    c SET s x
    a? BLMOVE k s LEFT LEFT 0
    c RPUSH k x
    a!
    c LRANGE k 0 -1`,
  "sorted sets in both protocols": `
    a? BZPOPMIN y z 0
    b HELLO 3
    b? BZPOPMAX z 0
    c ZADD z 1 one 2.5 two 3 three
    a!
    b!
    c ZRANGE z 0 -1 WITHSCORES`,
  "several elements at once": `
    a? BLMPOP 0 2 k l RIGHT COUNT 2
    c RPUSH l one two three
    a!
    a BLMPOP 0 1 l LEFT
    a BLMPOP 0 1 l MIDDLE
    a BLMPOP 0 x l LEFT
    a BLMPOP -1 1 l LEFT
    a? BZMPOP 0 1 z MAX COUNT 3
    c ZADD z 1 one 2.5 two
    a!
    a? BZMPOP 0 2 y z MIN
    c ZADD z 1 x
    c DEL z
    a!
    c SET s x
    a BZMPOP 0 1 s MIN
    a BZMPOP 0.001 1 z MIN`,
  "results that are stored": `
    a? BZPOPMIN z 0
    c ZADD x 1 one
    c ZUNIONSTORE z 1 x
    a!
    a? BLPOP l 0
    c RPUSH x2 b a
    c SUNIONSTORE l y
    c RPUSH l x
    a!`,
  "keys that other commands create": `
    a? BLPOP k 0
    c RPUSH other x
    c RENAME other k
    a!
    a? BLPOP k 0
    c RPUSH other x
    c COPY other k
    a!
    a? BZPOPMIN k 0
    c RPUSH k x
    c DEL k
    c SET k x
    c ZADD z 7 m
    c RENAME z k
    a!
    c EXISTS k`,
  streams: `
    c XADD s 1-1 f one
    a XREAD BLOCK 0 STREAMS k s 0 0
    a? XREAD BLOCK 0 COUNT 2 STREAMS k s 0 $
    c XADD s 1-2 f two
    a!
    b HELLO 3
    b? XREAD BLOCK 0 STREAMS k s $ 5
    c XADD s 1-3 f three
    c XADD s 5-1 f five
    c XADD k 1-1 f k
    b!
    a XREAD BLOCK 1 STREAMS s $
    a XREAD BLOCK -1 STREAMS s $
    a XREAD BLOCK x STREAMS s $
    a XREAD STREAMS s $
    a MULTI
    a XREAD BLOCK 0 STREAMS s $
    a EXEC`,
  "consumer groups": `
    c XGROUP CREATE s g $ MKSTREAM
    a? XREADGROUP GROUP g one BLOCK 0 STREAMS s >
    b? XREADGROUP GROUP g two BLOCK 0 COUNT 1 STREAMS s >
    c XADD s 1-1 f one
    a!
    c XADD s 1-2 f two
    b!
    a XREADGROUP GROUP g one STREAMS s 0
    c XPENDING s g
    c XACK s g 1-1 1-2
    c XPENDING s g`,
  transactions: `
    a? BLPOP k 0
    c MULTI
    c RPUSH k a
    c RPUSH k b
    c LPOP k
    c EXEC
    a!
    a MULTI
    a BLPOP k 0
    a BRPOPLPUSH k l 0
    a BZPOPMAX k 0
    a EXEC`,
  "clients are served in arrival order": `
    a? BLPOP k 0
    b? BLPOP other k 0
    d? BRPOP k 0
    e? BLMOVE k l LEFT LEFT 0
    f? BLPOP k 0
    g? BLPOP k 0
    c RPUSH k 1 2 3 4
    c LLEN k
    a!
    b!
    d!
    e!
    a? BLPOP k 0
    c RPUSH k 5
    c LPOP k
    f!
    c RPUSH k 6
    c RPUSH k 7
    g!
    a!`,
  "a client that times out leaves the queue": `
    a BLPOP k 0.01
    b? BLPOP k 0
    c RPUSH k x
    c LLEN k
    b!`,
  "two groups of one stream": `
    c XGROUP CREATE s g $ MKSTREAM
    c XGROUP CREATE s h $
    a? XREADGROUP GROUP g one BLOCK 0 STREAMS s >
    b? XREADGROUP GROUP g two BLOCK 0 STREAMS s >
    d? XREADGROUP GROUP h one BLOCK 0 STREAMS s >
    c XADD s 1-1 f one
    c XPENDING s g
    c XPENDING s h
    a!
    d!
    c XACK s g 1-1
    c XADD s 1-2 f two
    b!`,
  "another database": `
    a SELECT 3
    a? BLPOP k 0
    c RPUSH k x
    c SELECT 3
    c RPUSH k y
    a!`,
};

describe.skipIf(redisServerPath === undefined)(
  redisServerPath === undefined ? REDIS_IS_MISSING : "clients that wait, against redis-server",
  () => {
    let players: Players;
    beforeAll(async () => {
      players = await Players.start();
    });
    afterAll(() => players.stop());

    it.each(Object.entries(SCRIPTS))("%s", (_, script) => players.compare(script));
  },
);

describe.skipIf(redisServerPath === undefined)("blocking commands at three strict members", () => {
  let players: Players;
  beforeAll(async () => {
    players = await Players.atStrictMembers();
  });
  afterAll(() => players.stop());

  // No writer waits for XREAD, which may therefore return later entries, too.
  const ordered = Object.entries(SCRIPTS).filter(([name]) => name !== "streams");
  it.each(ordered)("%s", (_, script) => players.compare(script));
});
