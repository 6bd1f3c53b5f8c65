// RENAME key newkey

import { type Call, type Command, CommandError } from "../../store/command.ts";

export const rename: Command<"OK"> = {
  name: "rename",
  arity: 3,
  syntax: "key newkey",
  flags: ["write"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["RW", "access", "delete"],
    ["OW", "update"],
  ],
  group: "generic",
  since: "1.0.0",
  complexity: "O(1); for a string O(N), N being its length",
  summary: "Renames a key, overwriting the destination key if it exists.",
  kernel: { file: "key", isShortcut: true, outsideRing: true },
  run(call) {
    requireSource(call);
    if (!isSameKey(call)) call.database.rename(call.key(1), call.key(2));
    call.reply.ok();
  },
};

/** Throws if the source key does not exist. */
export function requireSource(call: Call): void {
  if (call.database.find(call.key(1)) === 0) throw new CommandError("ERR no such key");
}

/** Returns true if both keys of a command are the same. */
export function isSameKey({ args }: Call): boolean {
  return args.areEqual(1, 2);
}
