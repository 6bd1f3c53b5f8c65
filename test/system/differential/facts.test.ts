/** Compares the COMMAND metadata of each command family with redis-server. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { commands } from "../../../src/commands/commands.ts";
import { type Command, toldFlags } from "../../../src/store/command.ts";
import { type Decoded, decodeReply } from "../../unit/store/decode-reply.ts";
import { REDIS_IS_MISSING, RedisServer, redisServerPath } from "./redis-server.ts";

/** In Redis, JSON, search and Bloom filters are modules, which Debian's redis-server does not have. */
const CORE_COMMANDS = commands.filter(({ group }) => !["json", "search", "bf"].includes(group));

describe.skipIf(redisServerPath === undefined)(
  redisServerPath === undefined ? REDIS_IS_MISSING : "facts about commands, against redis-server",
  () => {
    let server: RedisServer;

    beforeAll(async () => {
      server = await RedisServer.start();
    });

    afterAll(() => server.stop());

    test.each(CORE_COMMANDS.flatMap(withSubcommands))(
      "%s: arity, flags, keys, group and version",
      async (name, command) => {
        const [info, docs] = await server.client.send([
          ["COMMAND", "INFO", name],
          ["COMMAND", "DOCS", name],
        ]);
        if (LATER.has(name) && list(decodeReply(info!))[0] === null) return;
        const isWrite = command.flags.includes("write");
        const own = command.keyFlags?.[0] ?? (isWrite ? ["RW", "update"] : ["RO", "access"]);
        const flags = flagsOfRedis(decodeReply(info!));
        if (flags.length > 0 && !FLAGS_OTHERWISE.has(name)) {
          expect([...own].sort(), "keyFlags").toEqual(flags.sort());
        }
        const expected = factsOfRedis(decodeReply(info!), decodeReply(docs!));
        expect(factsOf(command)).toEqual({ ...expected, ...SINCE_7_2[name] });
      },
    );
  },
);

/**
 * Changes in Redis 7.2, for when an older server is installed: ZRANK and ZREVRANK accept WITHSCORE.
 */
const SINCE_7_2: Readonly<Record<string, object>> = {
  zrank: { arity: -3 },
  zrevrank: { arity: -3 },
};

/** Commands added in Redis 7.4 to 8.4 and Valkey 9.0, which older servers do not have. */
const LATER: ReadonlySet<string> = new Set([
  ...["hexpire", "hexpireat", "hexpiretime", "hpersist", "hpexpire", "hpexpireat", "hpexpiretime"],
  ...["hgetdel", "hgetex", "hpttl", "hsetex", "httl"],
  ...["delex", "delifeq", "msetex", "xackdel", "xdelex", "digest", "increx", "xnack"],
  // Only Ringlet has these commands.
  "mdump",
  "dumppart",
  "mdigest",
  "mexport",
]);

/** A command and its subcommands, by their whole names. */
function withSubcommands(command: Command): [name: string, command: Command][] {
  const { name, subcommands = [] } = command;
  const whole = subcommands.map((sub) => ({ ...sub, name: `${name}|${sub.name}` }));
  return [command, ...whole].map((each) => [each.name, each]);
}

function factsOf(command: Command): object {
  const { name, arity, keys, group, since } = command;
  const { first, last, step } = keys;
  return { name, arity, flags: toldFlags(command).sort(), first, last, step, group, since };
}

/**
 * Tickets are checked against the flags of a command's first key. These commands have different
 * flags than in Redis, with the same effect.
 */
const FLAGS_OTHERWISE: ReadonlySet<string> = new Set([
  // They return entries, so a ticket must let its client read them, too. Redis asks for less.
  ...["xautoclaim", "xclaim", "xreadgroup"],
  // Their replies reveal the value, so a ticket must let its client read it.
  ...["delex", "delifeq"],
  ...["bitfield", "pfcount", "set", "sinterstore", "xdel", "xlen", "xtrim"],
]);

function flagsOfRedis(info: Decoded): string[] {
  const spec = list(list(list(info)[0]!)[8]!)[0];
  if (spec === undefined) return [];
  return [...list(list(spec)[list(spec).indexOf("flags") + 1]!)] as string[];
}

function factsOfRedis(info: Decoded, docs: Decoded): object {
  const [name, arity, flags, first, last, step] = list(list(info)[0]!);
  const pairs = list(list(docs)[1]!);
  const doc = (key: string): Decoded | undefined => pairs[pairs.indexOf(key) + 1];
  return {
    name,
    arity,
    flags: [...list(flags!)].sort(),
    first,
    last,
    step,
    group: doc("group"),
    since: doc("since"),
  };
}

function list(value: Decoded): readonly Decoded[] {
  if (!Array.isArray(value)) throw new Error(`no array: ${JSON.stringify(value)}`);
  return value;
}
