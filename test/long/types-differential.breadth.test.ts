/**
 * Sends the same random commands on all types (a million in breadth runs) to a standalone node, to
 * rings, and to redis-server or valkey-server. Replies must be identical, except where they depend
 * on order or randomness. The commands are fixed: RINGLET_SEED selects others, and RINGLET_ROUNDS
 * sends more.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { breadth } from "../breadth.ts";
import { InProcessRing } from "../system/cluster/in-process-ring.ts";
import { bitmapCommand } from "../system/differential/bitmap-commands.ts";
import {
  listCommand,
  setCommand,
  sortedNamesCommand,
  sortedSetCommand,
} from "../system/differential/collection-commands.ts";
import { type CommandSource, KEYS } from "../system/differential/command-source.ts";
import { saysTheSame } from "../system/differential/equivalence.ts";
import { hyperLogLogCommand, placeCommand } from "../system/differential/estimate-commands.ts";
import { fieldCommand } from "../system/differential/field-commands.ts";
import { genericCommand } from "../system/differential/generic-commands.ts";
import { hashCommand } from "../system/differential/hash-commands.ts";
import { RawClient } from "../system/differential/raw-client.ts";
import {
  REDIS_IS_MISSING,
  RedisServer,
  redisServerPath,
  valkeyServerPath,
} from "../system/differential/redis-server.ts";
import {
  severalSetsCommand,
  severalSortedSetsCommand,
} from "../system/differential/several-collections-commands.ts";
import { sortCommand } from "../system/differential/sort-commands.ts";
import { streamCommand, streamGroupCommand } from "../system/differential/stream-commands.ts";
import { stringCommand } from "../system/differential/string-commands.ts";
import { LocalTarget, SocketTarget, type Target } from "../system/differential/targets.ts";
import { isAnsweredOtherwise } from "../system/differential/valkey-differences.ts";
import { places } from "../system/helpers/cluster-harness.ts";
import type { Argument } from "../unit/store/harness.ts";
import { RandomSource } from "../unit/store/random-source.ts";

const FAMILIES: Readonly<Record<string, CommandSource>> = {
  string: stringCommand,
  bitmap: bitmapCommand,
  generic: genericCommand,
  hash: hashCommand,
  list: listCommand,
  set: setCommand,
  "sorted set": sortedSetCommand,
  "sorted set by name": sortedNamesCommand,
  "several sets": severalSetsCommand,
  "several sorted sets": severalSortedSetsCommand,
  stream: streamCommand,
  sort: sortCommand,
  geo: placeCommand,
  hyperloglog: hyperLogLogCommand,
  "groups of streams": streamGroupCommand,
};

const MAX_BULK_BYTES = 1024 * 1024;
const COMMANDS_PER_ROUND = 400;
/** For a family on a busy machine. */
const MOST_MS = 300_000;

/** Commands that read the final contents of the keys. */
const LAST: readonly Argument[][] = KEYS.flatMap((key) => [
  ["TYPE", key],
  ["GET", key],
  ["LRANGE", key, 0, -1],
  ["SMEMBERS", key],
  ["HGETALL", key],
  ["ZRANGE", key, 0, -1, "WITHSCORES"],
  ["XRANGE", key, "-", "+"],
  ["XINFO", "STREAM", key, "FULL", "COUNT", 0],
]);

/** The servers, and the families that each of them has. */
const SERVERS = [
  {
    name: "redis-server",
    path: redisServerPath,
    advice: REDIS_IS_MISSING,
    families: FAMILIES,
    rounds: breadth(6, 125),
    seed: 2821008901,
    isLeftOut: () => false,
  },
  {
    name: "valkey-server",
    path: valkeyServerPath,
    advice: "skipped: valkey-server is not installed (conda-forge: valkey-server)",
    families: { ...FAMILIES, "fields that expire": fieldCommand },
    rounds: breadth(2, 25),
    seed: 5000,
    isLeftOut: isAnsweredOtherwise,
  },
];

for (const { name, path, advice, families, isLeftOut, ...usual } of SERVERS) {
  const seed = Number(process.env.RINGLET_SEED ?? usual.seed);
  const rounds = Number(process.env.RINGLET_ROUNDS ?? usual.rounds);

  describe.skipIf(path === undefined)(path === undefined ? advice : `beside ${name}`, () => {
    let server: RedisServer;

    beforeAll(async () => {
      const settings = ["--proto-max-bulk-len", String(MAX_BULK_BYTES)];
      server = await RedisServer.startProgram(path!, settings);
    });
    afterAll(() => server.stop());

    test.each(Object.entries(families))(
      "the %s family",
      async (_, source) => {
        const theirs = new SocketTarget(name, server.client);
        const ours = new LocalTarget({ types: true, maxBulkBytes: MAX_BULK_BYTES });
        for (let round = 0; round < rounds; round++) {
          await compare(theirs, ours, without(source, isLeftOut), seed + round);
        }
      },
      MOST_MS,
    );

    if (name !== "valkey-server") return;

    describe.each([
      { shape: "a ring of three", racks: 3, perRack: 1 },
      { shape: "a ring with two members per rack", racks: 2, perRack: 2 },
    ])("$shape", ({ racks, perRack }) => {
      let ring: InProcessRing;
      let clients: RawClient[];

      beforeAll(async () => {
        ring = await InProcessRing.start(places(racks, perRack), () => ({
          readConsistency: "dc_quorum",
          writeConsistency: "dc_quorum",
          protoMaxBulkLen: MAX_BULK_BYTES,
        }));
        clients = await Promise.all(
          ring.indexes.map((i) => RawClient.connect({ ...ring.node(i).address, noDelay: true })),
        );
      });
      afterAll(async () => {
        for (const client of clients) client.close();
        await ring.close();
      });

      test.each(Object.entries(families))(
        "the %s family",
        async (_, source) => {
          const theirs = new SocketTarget(name, server.client);
          const commands = without(
            source,
            (command) => isLeftOut(command) || differsInRing(command, perRack > 1),
          );
          for (let round = 0; round < Math.ceil(rounds / 15); round++) {
            const ours = new SocketTarget("ring", clients[(round + 1) % clients.length]!);
            await compare(theirs, ours, commands, seed + round);
          }
          await ring.converged();
        },
        MOST_MS,
      );
    });
  });
}

/** Matches the writes whose last argument is a key, so that a surplus argument can become a key. */
const ENDS_WITH_KEYS = /^(pfmerge|bitop|rename|renamenx|rpoplpush|s(inter|union|diff)store)$/;

/**
 * Returns true for commands in which a ring differs by design: encodings are local to a member,
 * SWAPDB is refused, and so are writes to keys with different owners (several-keys.test.ts).
 */
function differsInRing(command: readonly Argument[], isSharded: boolean): boolean {
  const name = String(command[0]).toLowerCase();
  const keys = ENDS_WITH_KEYS.test(name)
    ? [...new Set(command.slice(name === "bitop" ? 2 : 1))]
    : [...KEYS, "missing"].filter((key) => command.includes(key));
  // A generated command may have any word after STORE, which is then the name of a key.
  const destinations = command.filter((_, at) => /^store(dist)?$/i.test(String(command[at - 1])));
  const count = new Set([...keys, ...destinations]).size;
  return name === "object" || name === "swapdb" || (isSharded && count > 1);
}

/** The same commands without some. */
function without(
  source: CommandSource,
  isLeftOut: (command: readonly Argument[]) => boolean,
): CommandSource {
  return (random, now) => {
    for (;;) {
      const command = source(random, now);
      if (!isLeftOut(command)) return command;
    }
  };
}

async function compare(theirs: Target, ours: Target, source: CommandSource, seed: number) {
  const random = new RandomSource(seed);
  const protocol = seed % 2 === 0 ? 2 : 3;
  const now = Date.now();
  const commands = Array.from({ length: COMMANDS_PER_ROUND }, () => source(random, now));
  commands.push(...LAST.map((command) => [...command]));
  await theirs.reset(protocol);
  await ours.reset(protocol);
  // Both work at the same time.
  const replies = theirs.send(commands);
  const actual = await ours.send(commands);
  const expected = await replies;
  for (const [i, reply] of expected.entries()) {
    // Since 7.2, ZRANK and ZREVRANK take a third argument.
    const isOfOlder = /^z(?:rev)?rank$/i.test(String(commands[i]![0])) && commands[i]!.length === 4;
    if (isOfOlder || saysTheSame(commands[i]!, reply, actual[i]!)) continue;
    if (ours.name === "ring" && withoutEstimate(reply) === withoutEstimate(actual[i]!)) continue;
    const history = commands
      .slice(0, i + 1)
      .filter((command, at) => at === i || command.includes(keyOf(commands[i]!)))
      .slice(-12)
      .map((command) => command.map((word) => shown(String(word))).join(" "));
    expect.fail(
      `RINGLET_SEED=${seed} RINGLET_ROUNDS=1, command ${i}\n${history.join("\n")}\n${theirs.name}: ${shown(reply)}\nours: ${shown(actual[i]!)}`,
    );
  }
}

/** Removes the cached estimate from a HyperLogLog. In a ring, PFCOUNT does not store it. */
const withoutEstimate = (reply: string): string => reply.replace(/(HYLL.{4}).{8}/s, "$1");

/** The first argument that can be a key: behind a subcommand it is the second one. */
function keyOf(command: readonly Argument[]): Argument {
  const isContainer = /^x(?:group|info)$/i.test(String(command[0]));
  return command[isContainer ? 2 : 1]!;
}

function shown(text: string): string {
  const most = 300;
  return JSON.stringify(text.length > most ? `${text.slice(0, most)}… (${text.length})` : text);
}
