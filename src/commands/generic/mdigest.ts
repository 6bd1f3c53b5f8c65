// MDIGEST key [key ...]

import { LOG_VERSION } from "../../base/log-version.ts";
import { ALL_KEYS, type Command } from "../../store/command.ts";
import { formatOf } from "./dump.ts";

/**
 * The reply has an item for each key: null if the key is missing, or else a string with the logical
 * digest and the expiry time (DIGEST_AT). The command does not count as an access to the keys.
 */
export const mdigest: Command = {
  name: "mdigest",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  group: "generic",
  since: "8.0.0",
  complexity: "O(N), N being the total size of the values",
  summary:
    "Returns digests of the values of several keys, with their expiry times. Only Ringlet has this command.",
  logVersion: LOG_VERSION.keyDigests,
  ring: { format: "keyDigests", merge: "items" },
  run(call) {
    formatOf(call).digestSeveral(call);
  },
};
