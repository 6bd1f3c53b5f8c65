// RINGLET SNAPSHOT SEND: sends a snapshot of this node's data to an entropy channel.

import { RingletError } from "../../../base/errors.ts";
import { type HostPort, parseHostPort } from "../../../base/host-port.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import type { EntropyChannel } from "../../../entropy/channel.ts";
import { CommandError, syntaxError } from "../../../store/commands/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const snapshot: SessionCommand = subcommand(
  RINGLET,
  {
    name: "snapshot",
    arity: 4,
    syntax: "SEND host:port",
    since: "1.0.0",
    complexity: "O(N) where N is the number of entries on the node.",
    flags: ["admin", "noscript", "loading", "stale"],
    summary: "Sends a snapshot of this node to an entropy channel, and returns the result.",
  },
  ({ host, args, inTransaction }) => {
    if (args.word(2) !== "send") throw syntaxError();
    if (inTransaction) {
      throw new CommandError("ERR RINGLET SNAPSHOT is not possible in a transaction");
    }
    const { entropy } = host;
    if (entropy === undefined) {
      throw new CommandError(
        "ERR this node has no entropy channel: start it with --entropy-listen and the key files",
      );
    }
    const address = parseHostPort(args.text(3));
    if (address === undefined) {
      throw new CommandError(
        "ERR expected the host:port of the entropy channel that receives the snapshot",
      );
    }
    return send(entropy, address);
  },
);

async function send(entropy: EntropyChannel, address: HostPort): LaterReply {
  try {
    const { streams, bytes, taken } = await entropy.send(address);
    const rows = { streams, bytes, ...taken };
    return (reply) => {
      reply.map(Object.keys(rows).length);
      for (const [name, value] of Object.entries(rows)) {
        reply.bulk(name);
        reply.integer(value);
      }
    };
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    const { code, message } = error;
    return (reply) => reply.error(`${code} ${message}`);
  }
}
