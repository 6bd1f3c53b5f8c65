// HGETEX key [EX seconds | PX ms | EXAT seconds | PXAT ms | PERSIST] FIELDS numfields field [field
// …]

import { type Command, ONE_KEY } from "../../store/command.ts";
import type { Decoder } from "../../store/elements.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { openElements } from "../hash-value.ts";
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

export const hgetex: Command = {
  name: "hgetex",
  arity: -5,
  syntax:
    "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access"]],
  group: "hash",
  since: "8.0.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Returns the values of hash fields and optionally sets or removes their expiry.",
  ring: { format: "allTypes" },
  kernel: { file: "fields", isShortcut: true, outsideRing: true },
  run(call) {
    const { args, database, reply, store } = call;
    const at = findFields(call, 1);
    if (at === undefined) throw wrongNumber();
    const options = readOptions(args, 2, ALLOWED, at);
    const fields = readFields(call, at + 1);
    const elements = openElements(store, database, call.key(1), KIND.hash);
    const { expiry, persist } = options;
    const expiresAt = expiry === undefined ? 0 : readFieldExpiry(call, expiry.index, expiry.form);
    const isOver = expiry !== undefined && expiresAt <= store.expiredUpTo;
    const gone = isOver ? new Set<string>() : undefined;
    if (!isOver) reply.checkLimit(elements.valueBytes(args, at + 2));
    reply.array(fields.length);
    const write: Decoder<true> = ({ bytes }, _name, value, end) => {
      reply.bulkFrom(bytes, value, end);
      return true;
    };
    for (const index of fields) {
      if (gone?.has(args.text(index)) || !elements.findAs(call.key(index), write)) reply.null();
      gone?.add(args.text(index));
    }
    if (isOver) {
      const before = expiriesOf(call, fields);
      const existing = fields.filter((_, i) => before[i] !== -1).map((index) => args.text(index));
      expireFieldsNow(call, fields, new Set(existing).size);
    } else if (expiry !== undefined || persist) {
      const before = expiriesOf(call, fields);
      const changed = fields.filter((_, i) => (persist ? before[i]! > 0 : before[i] !== -1));
      expireFields(call, changed, expiresAt);
    }
  },
};

const ALLOWED: ReadonlySet<string> = new Set(["persist", "ex", "px", "exat", "pxat"]);
