/**
 * CLUSTER KEYSLOT, COUNTKEYSINSLOT and GETKEYSINSLOT. Keys are not indexed by slot, so the last two
 * scan all keys. Other clients keep running during the scan.
 */

import { keySlot, SLOTS } from "../../../base/key-slot.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { RespWriter } from "../../../codec/resp-writer.ts";
import { readInteger } from "../../../commands/parse.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import { CommandError } from "../../../store/command.ts";
import { READS_ALL } from "../../../store/needs.ts";
import { scannedKeys } from "../../clustering/scanned-keys.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { CLUSTER_FAMILY, ofCluster, requireCluster } from "./family.ts";

export const keyslot: SessionCommand = subcommand(
  CLUSTER_FAMILY,
  {
    name: "keyslot",
    arity: 3,
    syntax: "key:string",
    since: "3.0.0",
    complexity: "O(N) where N is the length of the key.",
    summary: "Computes the hash slot of a key.",
    isForAnyTicket: true,
  },
  (call) => {
    if (!call.host.clustering.ports.isPlainMember(call.session)) requireCluster(call);
    call.reply.integer(keySlot(call.args.view(2)));
    return undefined;
  },
);

export const countkeysinslot: SessionCommand = ofCluster(
  {
    name: "countkeysinslot",
    arity: 3,
    syntax: "slot",
    since: "3.0.0",
    complexity: "O(N) where N is the number of keys.",
    summary: "Counts the keys in a hash slot by scanning the database.",
  },
  (call) =>
    findKeys(call, readSlot(call), Number.POSITIVE_INFINITY, (reply, keys) =>
      reply.integer(keys.length),
    ),
);

export const getkeysinslot: SessionCommand = ofCluster(
  {
    name: "getkeysinslot",
    needs: () => [READS_ALL],
    arity: 4,
    syntax: "slot count",
    since: "3.0.0",
    complexity: "O(N) where N is the number of keys.",
    summary: "Returns up to the given number of keys in a hash slot, by scanning the database.",
  },
  (call) => {
    const most = readInteger(call.args, 3);
    if (most < 0n) throw invalid();
    return findKeys(call, readSlot(call), Number(most), (reply, keys) => {
      reply.array(keys.length);
      for (const key of keys) reply.latin1(key);
    });
  },
);

function readSlot({ args, inTransaction }: SessionCall): number {
  if (inTransaction) {
    throw new CommandError("ERR scanning all keys is not possible in a transaction");
  }
  const slot = readInteger(args, 2);
  if (slot < 0n || slot >= BigInt(SLOTS)) throw invalid();
  return Number(slot);
}

const invalid = (): CommandError => new CommandError("ERR Invalid slot or number of keys");

async function findKeys(
  call: SessionCall,
  slot: number,
  most: number,
  write: (reply: RespWriter, keys: readonly string[]) => void,
): LaterReply {
  // SCAN may return a key twice.
  const found = new Set<string>();
  try {
    for await (const keys of scannedKeys(call)) {
      for (const key of keys) if (keySlot(key) === slot) found.add(latin1(key));
      if (found.size >= most) break;
    }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return (reply) => reply.error(error.message);
  }
  const keys = [...found].slice(0, most);
  return (reply) => write(reply, keys);
}
