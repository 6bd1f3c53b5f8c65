// SET key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET]
// [EX … | PX … | EXAT … | PXAT … | KEEPTTL]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { readExpiry } from "../parse.ts";
import { requireVersion4 } from "../since-version-4.ts";
import { requireVersion8 } from "../since-version-8.ts";
import { findString, writeArgument } from "../string-value.ts";
import { comparesDigest, holds } from "./comparison.ts";
import { readOptions } from "./options.ts";

export const set: Command<"OK | null; IFEQ IFNE IFDEQ IFDNE: OK | bulk | null; GET: bulk | null"> =
  {
    name: "set",
    arity: -3,
    syntax:
      "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
    flags: ["write", "denyoom"],
    keys: ONE_KEY,
    keyFlags: [["OW", "update"]],
    dynomite: { takes: true, countedAs: "set" },
    group: "string",
    since: "1.0.0",
    complexity: "O(1)",
    summary:
      "Sets a key to a string, replacing a value of any type. Options add an expiry or a condition.",
    kernel: { file: "set" },
    ring: {
      leaves: "replaced",
      looks: ["nx", "xx", "get", "keepttl", "ifeq", "ifne", "ifdeq", "ifdne"],
    },
    run(call) {
      const { database, reply } = call;
      const options = readOptions(call.args, 3, ALLOWED);
      const { comparison, expiry: given } = options;
      if (comparison !== undefined) {
        const requireVersion = comparesDigest(comparison.word) ? requireVersion8 : requireVersion4;
        requireVersion(call.store, comparison.word);
      }
      let expiry = given === undefined ? 0 : readExpiry(call, given.index, given.form);
      const isUnmet = comparison !== undefined && !holds(call, comparison);
      // Without a comparison, the type of the existing value matters only with the GET option.
      const entry = options.get ? findString(call, 1) : database.find(call.key(1));
      if (options.keepTtl && entry !== 0) expiry = database.expiry(entry);
      const refused = isUnmet || options.condition === (entry === 0 ? "xx" : "nx");
      if (options.get && entry !== 0) reply.bulk(database.value(entry));
      else if (options.get || refused) reply.null();
      else reply.ok();
      if (!refused) writeArgument(call, 1, 2, expiry);
    },
  };

const ALLOWED: ReadonlySet<string> = new Set([
  "nx",
  "xx",
  "ifeq",
  "ifne",
  "ifdeq",
  "ifdne",
  "get",
  "keepttl",
  "ex",
  "px",
  "exat",
  "pxat",
]);
