// MEXPORT key [key ...]

import { LOG_VERSION } from "../../base/log-version.ts";
import { ALL_KEYS, type Command } from "../../store/command.ts";
import { formatOf } from "./dump.ts";

/** The size of the digest after each payload. */
export const DIGEST_BYTES = 8;

/**
 * Like MDUMP, but each payload is followed by the logical digest of the same state of the value, as
 * a little-endian u64.
 */
export const mexport: Command = {
  name: "mexport",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  group: "generic",
  since: "8.0.0",
  complexity: "O(N), N being the total size of the values",
  summary:
    "Serializes several keys like MDUMP, each with its digest. Only Ringlet has this command.",
  logVersion: LOG_VERSION.keyDigests,
  ring: { format: "keyDigests", merge: "items" },
  run(call) {
    formatOf(call).dumpSeveral(call, true);
  },
};
