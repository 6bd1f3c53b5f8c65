// DUMPPART key cursor index [REDIS] [POSITION]

import { LOG_VERSION } from "../../base/log-version.ts";
import { type Command, CommandError, ONE_KEY } from "../../store/command.ts";
import { formatOf } from "./dump.ts";

/**
 * Reads a value that is too large for one reply, for an RDB export. The cursor 0 freezes the value,
 * and the reply is null if the key is missing. The parts are numbered from 0, and the latest one can
 * be requested again. Each reply has:
 *
 *   the cursor for the next part, or 0 after the last
 *   the index of this part
 *   the next bytes of the payload of DUMP without its footer, possibly none
 *   the first mark, or null: the expiry time (Unix ms, 0 for none), and the RDB version
 *   the last mark, or null: the numbers of parts and of bytes, the digest of the value, and 1 if
 *   some servers misread the value
 *
 * The error LOST means that the value is no longer frozen. With REDIS, a hash with expiring fields
 * gets the encoding of Redis. With POSITION, the first mark has further items if change streams can
 * continue the value (rdb/value-position.ts).
 */
export const dumppart: Command = {
  name: "dumppart",
  arity: -4,
  syntax: "key cursor index [REDIS] [POSITION]",
  flags: ["readonly", "noscript", "random"],
  keys: ONE_KEY,
  cursor: 2,
  group: "generic",
  since: "8.0.0",
  complexity: "O(1) for each part, and O(N) to freeze a value of N elements",
  summary: "Serializes a value in parts, as of one moment. Only Ringlet has this command.",
  logVersion: LOG_VERSION.keyDigests,
  ring: { format: "keyDigests" },
  run(call) {
    const format = formatOf(call);
    if (format.dumpPart !== undefined) format.dumpPart(call);
    else throw new CommandError("ERR only servers have DUMPPART; nothing was done. Use DUMP");
  },
};
