// Opens the client connection over which `ringlet snapshot` transfers RDB and append-only files.

import type { Progress } from "../../backup/progress.ts";
import { NoAnswerError, NodeConnection } from "../../backup/rdb/node-connection.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { Codec } from "../../codec/codec.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { addressOf, type NodeAccess } from "../connect/node-access.ts";
import { NodeSession } from "../connect/node-session.ts";
import type { WebAccess } from "../connect/web-access.ts";
import { CannotAskError, ShardedError } from "../refusals.ts";

/** With fewer members, a Raft group has no majority after it loses one. */
const MIN_OTHER_MEMBERS = 2;

/**
 * Runs `work` on a new connection, and closes it afterwards. For sharded Durable Objects, that is the
 * connection to the first shard, and it has the others. Rejects with CannotAskError.
 */
export async function withConnection<T>(
  access: NodeAccess,
  { codec, progress }: { readonly codec: Codec; readonly progress: Progress },
  work: (node: NodeConnection) => Promise<T>,
): Promise<T> {
  const nodes: NodeConnection[] = [];
  const connect = async (to: NodeAccess) => {
    const { client, at } = await NodeSession.openForKeys(to, codec);
    nodes.push(new NodeConnection(client, at, progress));
  };
  try {
    await connect(access).catch(async (error: unknown) => {
      if (!(error instanceof ShardedError)) throw error;
      const { locate } = await import("../connect/web-access.ts");
      const { shards } = error;
      for (const shard of shards) await connect(shard);
      nodes[0]!.shards = {
        at: `${shards.length} shards at ${addressOf(access)}`,
        nodes,
        locate: (commands) =>
          locate(shards[0] as WebAccess, commands).catch((cause: Error) => {
            throw new NoAnswerError(cause.message, { cause });
          }),
      };
    });
    return await work(nodes[0]!);
  } finally {
    for (const node of nodes) node.close();
  }
}

/**
 * Lets the connection move to another member if the cluster has strict databases. The member that
 * the user named may be the leader whose failure causes an election.
 */
export async function enableFailover(
  node: NodeConnection,
  access: NodeAccess,
  codec: Codec,
): Promise<void> {
  // Members advertise only their TCP addresses, which a user of a URL may not be able to reach.
  // An instance moves the connection between the owners by itself.
  if ((access.web ?? access.instance) !== undefined) return;
  const [, strict] = itemsOf(await node.probe("CONFIG", "GET", "strict"));
  if (stringOf(strict) === "") return;
  const others = await otherMembers(node);
  if (others.length < MIN_OTHER_MEMBERS) return;
  let candidates = [access.node, ...others];
  node.failOver = async () => {
    // The previous member comes first. If it still runs, it may have commands of the lost
    // connection, and only that member can order the repeated commands after them.
    for (const address of candidates) {
      try {
        const session = await NodeSession.openForKeys({ ...access, node: address }, codec);
        candidates = [address, ...candidates.filter((other) => other !== address)];
        return session;
      } catch (error) {
        if (!(error instanceof CannotAskError)) throw error;
      }
    }
    return undefined;
  };
}

/** Returns the client addresses of the other members. */
async function otherMembers(node: NodeConnection): Promise<HostPort[]> {
  return itemsOf(await node.probe("SENTINEL", "SENTINELS", "mymaster")).map((member) => {
    const fields = itemsOf(member).map(stringOf);
    const field = (name: string) => fields[fields.indexOf(name) + 1]!;
    return { host: field("ip"), port: Number(field("port")) };
  });
}
