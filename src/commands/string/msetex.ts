// MSETEX numkeys key value [key value ...] [NX | XX] [EX … | PX … | EXAT … | PXAT … | KEEPTTL]

import { counted } from "../../base/find-keys.ts";
import { listOf } from "../../base/list-of.ts";
import { type Command, CommandError, NO_KEYS } from "../../store/command.ts";
import { readExpiry, readInteger } from "../parse.ts";
import { SINCE_VERSION_4 } from "../since-version-4.ts";
import { writeArgument } from "../string-value.ts";
import { makeRoomForPairs } from "./mset.ts";
import { readOptions } from "./options.ts";

export const msetex: Command = {
  ...SINCE_VERSION_4,
  name: "msetex",
  arity: -4,
  syntax:
    "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
  flags: ["write", "denyoom", "movablekeys"],
  keys: NO_KEYS,
  keyFlags: [["OW", "update"]],
  group: "string",
  since: "8.4.0",
  complexity: "O(N), N being the number of keys",
  summary: "Atomically sets multiple keys to strings. Options add an expiry or a condition.",
  findKeys: counted(1, 2),
  run(call) {
    const { args, database, reply } = call;
    const count = Number(readInteger(args, 1, invalidCount));
    if (count < 1 || count >= 2 ** 31) throw invalidCount();
    const end = 2 + 2 * count;
    if (end > args.length) throw new CommandError("ERR wrong number of key-value pairs");
    const { condition, keepTtl, expiry: given } = readOptions(args, end, ALLOWED);
    const expiry = given === undefined ? 0 : readExpiry(call, given.index, given.form);
    for (let i = 2; condition !== undefined && i < end; i += 2) {
      if (condition !== (database.find(call.key(i)) === 0 ? "xx" : "nx")) continue;
      reply.integer(0);
      return;
    }
    // Eviction could remove a key whose expiry must be preserved, so expiries are read first.
    const expiries = listOf(count, (pair) => {
      const entry = keepTtl ? database.peek(call.key(2 + 2 * pair)) : 0;
      return entry === 0 ? expiry : database.expiry(entry);
    });
    makeRoomForPairs(call, 2, end);
    for (let pair = 0; pair < count; pair++) {
      writeArgument(call, 2 + 2 * pair, 3 + 2 * pair, expiries[pair]);
    }
    reply.integer(1);
  },
};

const ALLOWED: ReadonlySet<string> = new Set(["nx", "xx", "keepttl", "ex", "px", "exat", "pxat"]);

const invalidCount = () => new CommandError("ERR invalid numkeys value");
