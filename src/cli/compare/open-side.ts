// Opens the connections to one side of `ringlet compare`.

import { isIP } from "node:net";
import type { Progress } from "../../backup/progress.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { Codec } from "../../codec/codec.ts";
import type { SideName } from "../../migration/compare/findings.ts";
import { openCluster } from "../../migration/compare/redis-cluster.ts";
import { CompareError, Server } from "../../migration/compare/server.ts";
import { type Division, Side } from "../../migration/compare/side.ts";
import { word } from "../../native-snapshot/commands/command-words.ts";
import { addressOf, type NodeAccess } from "../connect/node-access.ts";
import { NodeSession } from "../connect/node-session.ts";
import type { WebAccess } from "../connect/web-access.ts";
import { CannotAskError, ShardedError } from "../refusals.ts";
import { withFlagsOf } from "./compare-options.ts";

export interface SideParts {
  readonly codec: Codec;
  readonly progress: Progress;
  /** Receives each connection. The caller closes them, also after a failure. */
  readonly opened: Server[];
}

/** A server without AUTH repeats the password in this part of its error. */
const ECHOED_ARGUMENTS = /, with args beginning with.*/s;

/** `seedAddresses` of a Redis Cluster replace the address in `access`. Rejects with CannotAskError. */
export async function openSide(
  name: SideName,
  access: NodeAccess,
  { codec, progress, opened }: SideParts,
  seedAddresses?: readonly HostPort[],
): Promise<Side> {
  const connect = async (to: NodeAccess) => {
    const { client, at } = await NodeSession.open(to, codec);
    const server = new Server(client, at, progress);
    opened.push(server);
    await server.prepare();
    return server;
  };
  try {
    const first = seedAddresses ? connectToAny(access, seedAddresses, connect) : connect(access);
    const division = await first.then(
      (seed) => openCluster(seed, (addresses) => connectToAny(access, addresses, connect)),
      (error: unknown) => {
        if (!(error instanceof ShardedError)) throw error;
        return openShards(error.shards, connect);
      },
    );
    return new Side(name, addressOf(access), division);
  } catch (cause) {
    if (!(cause instanceof CannotAskError || cause instanceof CompareError)) throw cause;
    const message = withFlagsOf(name, cause.message.replace(ECHOED_ARGUMENTS, ""));
    throw new CannotAskError(`cannot read ${name}: ${message}`, { cause });
  }
}

type Connect = (to: NodeAccess) => Promise<Server>;

/** If the user has given a host name, host names come first, because TLS certificates have names. */
async function connectToAny(
  seed: NodeAccess,
  addresses: readonly HostPort[],
  connect: Connect,
): Promise<Server> {
  const isNamed = "host" in seed.node && isIP(seed.node.host) === 0;
  const [first = seed.node, second] = isNamed ? addresses.toReversed() : addresses;
  try {
    return await connect({ ...seed, node: first }).catch((error: unknown) => {
      if (second === undefined) throw error;
      return connect({ ...seed, node: second }).catch(() => Promise.reject(error));
    });
  } catch (cause) {
    if (!(cause instanceof CannotAskError)) throw cause;
    throw new CannotAskError(
      `it is a Redis Cluster, and ${cause.message.split(". ")[0]}. Run the command on a machine that reaches every primary at its address in CLUSTER NODES`,
      { cause },
    );
  }
}

async function openShards(shards: readonly NodeAccess[], connect: Connect): Promise<Division> {
  const { locate } = await import("../connect/web-access.ts");
  const servers: Server[] = [];
  for (const shard of shards) servers.push(await connect(shard));
  const command = word("TYPE");
  return {
    servers,
    mayHaveStrays: true,
    async ownersOf(keys) {
      const commands = keys.map((key) => [command, key]);
      const owners = await locate(shards[0] as WebAccess, commands).catch((cause: Error) => {
        throw new CompareError(cause.message, { cause });
      });
      // A key without an owner is found like any other key on the wrong shard.
      return owners.map((owner) => (typeof owner === "number" ? owner : 0));
    },
  };
}
