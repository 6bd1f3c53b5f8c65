/** The parts of a run of offline pages that its devices, clients and faults share. */

import type { ClientCodec } from "../../../src/codec/client-codec.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import { type Reply, ReplyReader } from "../../../src/sim/client/replies.ts";
import { encodeCommands } from "../../../src/sim/client/requests.ts";
import type { SimCluster, SimNode } from "../../../src/sim/cluster.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { World } from "../../../src/sim/world.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import type { OfflineHistory, Write } from "../checkers/offline/offline.ts";
import type { Command } from "../checkers/offline/room.ts";
import { drawCommands } from "./workload.ts";

export const PASSWORD = "password";
/** Everybody may write the shared rooms. No ticket may write the notices, or read the secret. */
export const SHARED_ROOMS = ["a:", "b:"] as const;
export const NOTICES = "notices:";
export const SECRET = "secret:";
/** The ticket subjects. Each has one device, and a private room. */
export const USERS = ["ann", "bob", "cy"] as const;
export const privateRoom = (user: string): string => `${user}:`;
export const ROOMS = [...SHARED_ROOMS, NOTICES, SECRET, ...USERS.map(privateRoom)];

export interface Scene {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly history: OfflineHistory;
  readonly problems: Problem[];
  readonly codec: ClientCodec;
  readonly loadTypes: () => KernelExports;
  /** True if some values are larger than half of a push. */
  readonly hasLargeValues: boolean;
}

export const sleep = (world: World, ms: number): Promise<void> =>
  new Promise((resolve) => world.schedule(ms, "wait", resolve));

/** Draws a write, and adds it to the history. */
export function drawWrite(
  { world, history, hasLargeValues }: Scene,
  random: Random,
  facts: Pick<Write, "author" | "tab" | "rooms" | "isForbidden">,
): Write {
  const id = history.writes.length;
  const commands = facts.rooms.flatMap((room) =>
    drawCommands(random, room, id, hasLargeValues && room === SHARED_ROOMS[0]),
  );
  const store = history.deletions.get(facts.author) ?? 0;
  history.writes.push({ ...facts, id, store, commands, beginMs: world.nowMs });
  return history.writes[id]!;
}

/** How long an ordinary client waits for its replies, in ms. */
const REQUEST_MS = 3000;

/**
 * Sends commands to a node over a new connection, as an ordinary client. Resolves to the replies,
 * or to undefined if not all of them arrive.
 */
export function request(
  { world, cluster }: { readonly world: World; readonly cluster: Pick<SimCluster, "network"> },
  node: { readonly target: Pick<SimNode["target"], "address"> },
  commands: readonly Command[],
  password = PASSWORD,
): Promise<Reply[] | undefined> {
  const process = world.process(`client ${world.trace.events}`);
  const reader = new ReplyReader();
  const replies: Reply[] = [];
  // RESP3 replies cannot be parsed, so such a request ends with its timeout.
  const isReadable = !commands.some(([name]) => name === "HELLO");
  return new Promise((resolve) => {
    const end = () => {
      resolve(replies.length > commands.length ? replies.slice(1) : undefined);
      world.schedule(0, "client exits", () => process.kill());
    };
    const received = (bytes: Uint8Array) => {
      if (!isReadable) return;
      reader.push(bytes);
      for (let reply = reader.next(); reply !== undefined; reply = reader.next()) {
        replies.push(reply);
      }
      if (replies.length > commands.length) end();
    };
    process.after(REQUEST_MS, end);
    const dial = cluster.network.transport(process, "client").dial(node.target.address, REQUEST_MS);
    dial.then((stream) => {
      stream.start({ received, ended: end, closed: end, drained: () => {} });
      stream.write(encodeCommands([["AUTH", password], ...commands]));
    }, end);
  });
}
