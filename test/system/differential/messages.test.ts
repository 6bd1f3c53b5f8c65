// Compares Pub/Sub with redis-server. Several clients of each server run the same steps, and must
// receive the same messages in the same order.
import { afterAll, beforeAll, describe, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { Players } from "./players.ts";
import { REDIS_IS_MISSING, redisServerPath } from "./redis-server.ts";

/** See Players.compare(). */
const SCRIPTS: Readonly<Record<string, string>> = {
  "channels, patterns and shard channels": `
    a SUBSCRIBE
    a:3 SUBSCRIBE x y x
    a PSUBSCRIBE x*
    a SSUBSCRIBE x
    b PUBLISH x hello
    a!2
    b PUBLISH xy hello
    a!
    b SPUBLISH x hello
    a!
    b PUBLISH z hello
    b PUBSUB CHANNELS x*
    b PUBSUB NUMSUB x y z
    b PUBSUB NUMSUB
    b PUBSUB NUMPAT
    b PUBSUB SHARDCHANNELS
    b PUBSUB SHARDNUMSUB x y
    b PUBSUB FOO
    b PUBSUB
    b PUBSUB NUMPAT x
    a UNSUBSCRIBE z
    a UNSUBSCRIBE y
    a UNSUBSCRIBE
    a UNSUBSCRIBE
    a PUNSUBSCRIBE
    a PUNSUBSCRIBE
    a SUNSUBSCRIBE
    a GET x`,
  "a subscribed RESP 2 client": `
    a SUBSCRIBE x
    a GET x
    a PING
    a PING hey
    a PING a b
    a CLIENT ID
    a MULTI
    a HELLO 3
    a RESET
    a PING
    a SUBSCRIBE x
    a QUIT`,
  "a subscribed RESP 3 client that also runs commands": `
    a HELLO 3
    a:2 SUBSCRIBE x y
    a SET k v
    a PING
    b PUBLISH x one
    a!
    a:2 UNSUBSCRIBE x nope
    b PUBLISH x two
    a PUBSUB NUMSUB x y
    a GET k`,
  "subscribers that leave right after a message": `
    a SUBSCRIBE x
    b PSUBSCRIBE x*
    c PUBLISH x one
    a:2 UNSUBSCRIBE
    c PUBSUB NUMSUB x
    c PUBLISH x two
    b:3 RESET
    c PUBLISH x three
    a SSUBSCRIBE x
    c SPUBLISH x four
    a:2 QUIT
    c SPUBLISH x five`,
  transactions: `
    a SUBSCRIBE x
    b MULTI
    b PUBLISH x one
    b SUBSCRIBE x
    b PUBLISH y two
    b EXEC
    a!
    b GET k
    b UNSUBSCRIBE x
    b GET k`,
};

describe.skipIf(redisServerPath === undefined).each([
  ["a standalone node", () => Players.start()],
  ["three strict members", () => Players.atStrictMembers()],
])(redisServerPath === undefined ? REDIS_IS_MISSING : "messages at %s", (_, start) => {
  let players: Players;
  beforeAll(async () => {
    players = await start();
  });
  afterAll(() => players.stop());

  it.each(Object.entries(SCRIPTS))("%s", async (_, script) => {
    // The order of the members' messages differs from run to run.
    for (let left = breadth(1, 20); left > 0; left--) await players.compare(script);
  });
});
