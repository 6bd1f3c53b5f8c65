// DIGEST key

import { type Command, ONE_KEY } from "../../store/command.ts";
import { SINCE_VERSION_8 } from "../since-version-8.ts";
import { digestOf } from "./comparison.ts";

export const digest: Command<"bulk | null"> = {
  ...SINCE_VERSION_8,
  name: "digest",
  arity: 2,
  syntax: "key",
  flags: ["readonly", "fast"],
  keys: ONE_KEY,
  group: "string",
  since: "8.4.0",
  complexity: "O(N), N being the length of the string",
  summary: "Returns a string's 64-bit XXH3 hash in hexadecimal, for use with IFDEQ and IFDNE.",
  run(call) {
    const text = digestOf(call);
    if (text === undefined) call.reply.null();
    else call.reply.latin1(text);
  },
};
