// HSETEX key [NX | XX] [FNX | FXX] [EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL] FIELDS
// numfields field value [field value …]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { runWords } from "../kernel-words.ts";
import { readOptions } from "../string/options.ts";
import {
  expireFields,
  expireFieldsNow,
  expiriesOf,
  findFields,
  readFieldExpiry,
  readFields,
  wrongNumber,
} from "./field-expiry.ts";

export const hsetex: Command = {
  name: "hsetex",
  arity: -6,
  syntax:
    "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "insert"]],
  group: "hash",
  since: "8.0.0",
  complexity: "O(N), N being the number of fields that are set",
  summary: "Sets hash fields and, optionally, their expiry.",
  ring: { format: "allTypes" },
  kernel: { file: "fields", isShortcut: true, outsideRing: true },
  run(call) {
    const { args, database, reply, store } = call;
    const at = findFields(call, 1);
    if (at === undefined) throw wrongNumber();
    const options = readOptions(args, 2, ALLOWED, at);
    const fields = readFields(call, at + 1, 2);
    const before = expiriesOf(call, fields);
    const isThere = database.find(call.key(1)) !== 0;
    const { condition, expiry, fields: wanted, keepTtl } = options;
    if (condition !== undefined && isThere !== (condition === "xx")) {
      reply.integer(0);
      return;
    }
    const expiresAt = expiry === undefined ? 0 : readFieldExpiry(call, expiry.index, expiry.form);
    if (wanted !== undefined && before.some((one) => (one === -1) === (wanted === "fxx"))) {
      reply.integer(0);
      return;
    }
    if (expiry !== undefined && expiresAt <= store.expiredUpTo) {
      expireFieldsNow(call, fields, fields.length);
    } else {
      const words = [HSET, call.key(1)];
      for (let index = at + 2; index < args.length; index++) words.push(call.key(index));
      runWords(call, words);
      if (keepTtl) {
        const expiring = fields.filter((_, i) => before[i]! > 0);
        const expiries = before.filter((one) => one > 0);
        expireFields(call, expiring, expiries);
      } else if (expiresAt !== 0) expireFields(call, fields, expiresAt);
    }
    reply.integer(1);
  },
};

const ALLOWED: ReadonlySet<string> = new Set([
  "nx",
  "xx",
  "fnx",
  "fxx",
  "keepttl",
  "ex",
  "px",
  "exat",
  "pxat",
]);
const HSET = new TextEncoder().encode("hset");
