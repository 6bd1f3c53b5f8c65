/** Compares the command arguments in COMMAND DOCS with redis-server. */
import { describe, expect, test } from "vitest";
import { argumentsIn, mapOf, syntaxText } from "../../reference/syntax-text.ts";
import { TestNode } from "../../unit/server/node-under-test.ts";
import { type Decoded, decodeReply } from "../../unit/store/decode-reply.ts";
import { REDIS_IS_MISSING, RedisServer, redisServerPath } from "./redis-server.ts";

/**
 * Intended differences: later versions of Redis or Valkey have more than Redis 7.0 (`""` in
 * MIGRATE, IFEQ in SET), or Redis lists an argument as repeatable although it is given once.
 */
const OTHERWISE: ReadonlySet<string> = new Set([
  ...[
    "bitop",
    "client|kill",
    "client|list",
    "geohash",
    "geopos",
    "geosearch",
    "geosearchstore",
    "hscan",
    "migrate",
    "pfmerge",
    "set",
    "xadd",
    "xreadgroup",
    "xtrim",
    "zinter",
    "zinterstore",
    "zrank",
    "zrevrank",
    "zscan",
    "zunion",
    "zunionstore",
  ],
]);

describe.skipIf(redisServerPath === undefined)(
  redisServerPath === undefined ? REDIS_IS_MISSING : "COMMAND DOCS, against redis-server",
  () => {
    test("reports the same arguments", async () => {
      const server = await RedisServer.start();
      const [answer] = await server.client.send([["COMMAND", "DOCS"]]).finally(() => server.stop());
      const redis = syntaxes(decodeReply(answer!));
      const own = syntaxes(decodeReply(new TestNode().connect().raw("COMMAND", "DOCS")));
      const differing = [...own].flatMap(([name, syntax]) => {
        const expected = redis.get(name) ?? "";
        // Redis leaves some out.
        if (expected === "" || expected === syntax || OTHERWISE.has(name)) return [];
        return [
          `${name}: write \`syntax: ${JSON.stringify(expected)}\`, not ${JSON.stringify(syntax)}`,
        ];
      });
      expect(differing).toEqual([]);
      expect(own.size).toBeGreaterThan(150);
    });
  },
);

/** The arguments of all commands and subcommands, by their whole names. */
function syntaxes(docs: Decoded): ReadonlyMap<string, string> {
  return new Map(
    [...mapOf(docs)].flatMap(([name, facts]) => [
      [name, syntaxText(argumentsIn(facts))] as const,
      ...syntaxes(mapOf(facts).get("subcommands") ?? []),
    ]),
  );
}
