/**
 * Starts the directory of a standalone node as a strict cluster of one. The standalone node loads the
 * data, and its table becomes the first state of a Raft log in a separate set of files.
 */
import { RingletError } from "../../../base/errors.ts";
import { atLevel } from "../../../base/logger.ts";
import { HOW_TO_CHANGE_MODE } from "../../../base/mode-advice.ts";
import { foundingTopology } from "../../../cluster/membership/founding.ts";
import { readPeerList } from "../../../cluster/placement/peer-list.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import { copyGroups } from "../../../group/storage/renamed-groups.ts";
import { modeOf } from "../../../node-lifecycle/start/new-cluster.ts";
import { copyUsers } from "../../../server/users/users.ts";
import { storedOwner } from "../../../store/disk/stored-owner.ts";
import { writeFirstState } from "../../../strict/disk/first-state.ts";
import { openDataFolder, unusable } from "../disk/data-folder.ts";
import { lockDirectory } from "../disk/directory-lock.ts";
import { DiskFolder } from "../disk/disk-folder.ts";
import { finishReplacement, hasReplacement, Replacement } from "../disk/replacement.ts";
import { isPresent } from "../files/file-errors.ts";
import type { Node } from "../node-api.ts";
import { type NodeOptions, readNodeOptions } from "../node-options.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { loadLua } from "../wasm/lua.ts";
import { loadTypes } from "../wasm/types-kernel.ts";
import { completeCluster } from "./complete-cluster.ts";

export interface Starts {
  member(options: NodeOptions): Promise<Node>;
  standalone(options: NodeOptions): Promise<Node>;
}

/** The time that a standalone node with strict databases may take to apply its log, in ms. */
const CATCH_UP_MS = 600_000;

/**
 * Starts a member that has a data directory, and first converts that of a standalone node. Rejects
 * like createNode(), and with RingletError DATA_FOREIGN if the options allow no conversion.
 */
export async function startOnDirectory(given: NodeOptions, start: Starts): Promise<Node> {
  const folder = given.settings.dataFolder!;
  if (!(await isStandaloneDirectory(folder))) return start.member(given);
  requireClusterOfOne(given);
  const replacement = new Replacement(folder);
  let served: ServedNode | undefined;
  const conversion = {
    replacement,
    loaded(node: ServedNode) {
      served = node;
      return replacement.commit();
    },
  };
  let node: Node;
  try {
    await writeMemberFiles(given, replacement.draft, start);
    node = await start.member({ ...given, conversion });
  } catch (error) {
    // Once a client or another member has connected, the new files may have acknowledged writes.
    const isUsed = served && (served.dispatcher.clients.accepted > 0 || hasOthers(served));
    // If this fails too, the next start finishes the work.
    if (!isUsed) await withLock(folder, () => replacement.undo()).catch(() => {});
    throw error;
  }
  await finishReplacement(folder).catch(() => {});
  given.log.info(
    "The directory of a standalone node is now that of a strict cluster of one. Members that join receive a copy of the data.",
    { folder },
  );
  return node;
}

const hasOthers = ({ node }: ServedNode): boolean => node.ring!.topology.members.length > 1;

async function isStandaloneDirectory(folder: string): Promise<boolean> {
  try {
    if (!isPresent(folder)) return false;
    if (hasReplacement(folder)) await withLock(folder, () => finishReplacement(folder));
    return storedOwner(new DiskFolder(folder)) === "standalone";
  } catch (error) {
    // The member's start explains why a directory cannot be read.
    if (error instanceof RingletError && error.code === "DATA_IN_USE") throw error;
    return false;
  }
}

async function withLock(folder: string, work: () => Promise<void>): Promise<void> {
  const lock = await lockDirectory(folder);
  await work().finally(() => lock.release());
}

function requireClusterOfOne({ cluster, settings, backend }: NodeOptions): void {
  const { options } = cluster!;
  const { strict, hasShards } = modeOf({ options, given: settings });
  if (options.peers?.length === 1 && strict === "all" && !hasShards && !backend) return;
  throw new RingletError(
    "DATA_FOREIGN",
    `${settings.dataFolder} belongs to a standalone node; nothing was changed. To make it the first member of a strict cluster, start it with only its own address in --peers, and then let the other members join. To start an empty member, give it another directory. ${HOW_TO_CHANGE_MODE}`,
  );
}

/** Writes the files of the member into `draft`, while a standalone node holds the directory. */
async function writeMemberFiles(given: NodeOptions, draft: string, start: Starts): Promise<void> {
  const { log } = given;
  const options = await completeCluster(given.cluster!, log);
  const { document } = foundingTopology(options, readPeerList(options), options.advertise!);
  const self = document.members[0]!.place;
  const source = await start.standalone(sourceOptions(given));
  try {
    const table = await tableOf(source.served);
    const { persistence: records } = source.served.node;
    const target = await openDataFolder(draft, { log, hasOthers: false, acceptsLoss: false });
    try {
      const { disk, persistence } = target;
      const kernels = { makeKernel: loadTypes, lua: loadLua };
      const files = { disk, persistence, runtime: nodeRuntime, log };
      await writeFirstState({ source: table, self, ...files, ...kernels });
      await copyUsers(records!, persistence);
      await copyGroups(records!, persistence, self);
      await persistence.sync();
    } finally {
      await target.close();
    }
  } catch (error) {
    throw unusable(draft, error);
  } finally {
    await source.close();
  }
}

/** Returns the options of a standalone node that loads the directory, and serves nobody. */
function sourceOptions({ settings, log }: NodeOptions): NodeOptions {
  const needed = [
    "dataFolder",
    "databases",
    "ceilingBytes",
    "acceptDataLoss",
    "aclFile",
    "aclUsers",
  ];
  return {
    ...readNodeOptions({ listen: false }),
    log: atLevel(log, "warn"),
    settings: Object.fromEntries(
      Object.entries(settings).filter(([name]) => needed.includes(name)),
    ),
  };
}

async function tableOf({ node, dispatcher: { strict } }: ServedNode) {
  if (strict === undefined) return node.store;
  const list = node.settings.get("strictDatabases");
  if (list !== "all" || strict.shards !== undefined) {
    throw new RingletError(
      "DATA_FOREIGN",
      `${node.settings.get("dataFolder")} belongs to a standalone node with ${list === "all" ? "--strict-shards" : `--strict ${list}`}, which cannot become a member; nothing was changed. ${HOW_TO_CHANGE_MODE}`,
    );
  }
  await strict.group.catchUp(CATCH_UP_MS);
  return strict.group.whenSettled(() => strict.store!, CATCH_UP_MS);
}
