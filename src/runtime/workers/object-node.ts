/** Assembles and starts the node of a Durable Object, with its data in the object's storage. */

import { memberTime } from "../../base/application-time.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { type MemoryShare, SharedMemory } from "../../base/shared-memory.ts";
import { RINGLET_VERSION } from "../../base/version.ts";
import { CommandClient } from "../../client/command-client.ts";
import { DEFAULT_CLUSTER_NAME } from "../../cluster/placement/cluster-options.ts";
import { instantiate } from "../../codec/instance.ts";
import type { WebDoor } from "../../doors/http-api/door.ts";
import { listenWeb } from "../../doors/http-api/listen.ts";
import { ServedNode } from "../../doors/served-node.ts";
import { type NodeParts, RingletNode } from "../../node-lifecycle/node.ts";
import { redisValues } from "../../rdb/redis-values.ts";
import { persistFunctions } from "../../scripts/persisted-functions.ts";
import { persistScripts } from "../../scripts/persisted-scripts.ts";
import { allCommands } from "../../server/all-commands.ts";
import { logSkippedKeys } from "../../server/tickets/keys.ts";
import { Tickets } from "../../server/tickets/tickets.ts";
import { sourceOfLines } from "../../server/users/acl-file.ts";
import { usersOf } from "../../server/users/users.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import { kernelImports } from "../../store/kernel/kernel-instance.ts";
import { fakeNow } from "../node/fake-timers.ts";
import { webRuntime } from "../web/web-runtime.ts";
import { OBJECT_ADVICE } from "./advice.ts";
import { loadClientCodec } from "./client-codec.ts";
import type { Hibernation } from "./hibernation/hibernation.ts";
import { prepareWake, type Waking } from "./hibernation/wake.ts";
import { warnOfIneffectiveSettings } from "./ineffective-settings.ts";
import { commandsWithLua } from "./lua.ts";
import type { MemberParts, Stopped } from "./member-parts.ts";
import type { NodeStorage } from "./node-storage.ts";
import { type NodeObjectOptions, readObjectOptions } from "./object-options.ts";
import { type Defer, deferWithTimer } from "./object-turns.ts";
import { SqlIndexSizes } from "./sql-index-sizes.ts";
import { SqlPersistence } from "./sql-persistence.ts";
import { maxLoadBytes, persistInObject } from "./sql-table.ts";
import { enforceLoginDeadline } from "./stranger-limits.ts";

/**
 * The memory budget of all objects in this isolate, whatever their class. The platform terminates
 * all of them if the isolate's limit is exceeded.
 */
const ISOLATE = new SharedMemory();

/**
 * Defaults that differ from other runtimes, because an object has only 128 MB of memory and a
 * Worker is publicly reachable.
 */
const DEFAULTS: Partial<SettingValues> = {
  ceilingBytes: 64 * 1024 ** 2,
  hintBytes: 16 * 1024 ** 2,
  busyReplyMs: 2000,
  scriptMemoryBytes: 16 * 1024 ** 2,
  diskReserveBytes: 64 * 1024,
  rewriteMinBytes: 256 * 1024,
  requireEncryption: true,
};

export interface ObjectParts {
  readonly options: NodeObjectOptions;
  /** The kernel with all data types for a standalone node, or the ring kernel for a member. */
  readonly kernel: WebAssembly.Module;
  /** Undefined for a standalone node. */
  readonly member?: MemberParts;
  /** The factory for Raft groups. Undefined if collections are disabled. */
  readonly groups: NodeParts["groups"];
}

export interface Running {
  readonly member: MemberParts | undefined;
  readonly served: ServedNode;
  readonly storage: NodeStorage;
  readonly door: WebDoor;
  readonly client: CommandClient;
  readonly maxBodyBytes: () => number;
  /** The total size of the large request bodies that are in memory. */
  largeBodyBytes: number;
  readonly share: MemoryShare;
  /** Undefined for a member, which never hibernates. */
  readonly hibernation: Hibernation | undefined;
}

/**
 * Starts the node. `stopped` is called if the node closes after a kernel trap, a change of its
 * membership or deleteAll(), or is unloaded, so that the next request can restart it.
 */
export async function start(
  waking: Waking,
  { options, member, groups, kernel }: ObjectParts,
  stopped: Stopped,
  defer = deferWithTimer,
): Promise<Running> {
  const { id, storage } = waking.state;
  const { ticketKeys, log, scripts, search, isolateMemoryBytes, settings } =
    readObjectOptions(options);
  const codec = member?.codec ?? loadClientCodec();
  const tickets =
    ticketKeys === undefined ? undefined : await ticketsOf(ticketKeys, member?.audiences, log);
  const persistence = new SqlPersistence(storage);
  const indexSizes = search && new SqlIndexSizes(storage, maxLoadBytes(isolateMemoryBytes));
  const runtime = objectRuntime(defer);
  const wake =
    member === undefined
      ? await prepareWake(waking, { runtime, persistence, settings, tickets, log })
      : undefined;
  const given = { ...DEFAULTS, ...settings, ...wake?.changedSettings };
  const hasTickets = tickets !== undefined;
  const met = await member?.meet({ storage, persistence, given, hasTickets, runtime, log });
  const make = (share: MemoryShare) =>
    new RingletNode({
      runtime: wake?.runtime ?? runtime,
      kernel: newKernel(kernel),
      log,
      share,
      groups,
      settings: given,
      defaults: met?.defaults,
      table: persistInObject(storage, wake?.reportedUpTo, indexSizes?.totalBytes),
      persistence,
      cluster: met?.cluster,
    });
  const node = await ISOLATE.admit(isolateMemoryBytes, runtime, id.toString(), make);
  node.settings.configured = settings;
  const share = node.share!;
  node.store.valueFormat = redisValues;
  const served = new ServedNode({
    node,
    facts: FACTS,
    commands: {
      ...(scripts ? commandsWithLua(node) : allCommands),
      search: search && ((dispatcher) => search.attach(dispatcher as never, indexSizes as never)),
    },
    tickets,
    member: member?.doors,
  });
  try {
    const engine = served.dispatcher.scripts;
    if (engine !== undefined) {
      await persistScripts(engine, persistence, log);
      await persistFunctions(engine, persistence);
    }
    await served.dispatcher.ring?.search?.catalog.persistIn(persistence);
    await usersOf(served.dispatcher).open(
      persistence,
      sourceOfLines(node.settings.get("aclUsers")),
      // An object that is only read stores nothing. Without its password, it is in protected mode.
      { isLazy: true },
    );
    warnOfIneffectiveSettings(settings, node);
    await node.start();
    const door = await new Promise<WebDoor>((resolve, reject) => {
      const listen = async (opened: WebDoor) => {
        resolve(opened);
        return NOWHERE;
      };
      listenWeb(served, listen, codec).catch(reject);
    });
    const maxBodyBytes = () => node.settings.get("webMessageBytes");
    enforceLoginDeadline(served);
    const hibernation = wake?.revive(served);
    const client = new CommandClient(served.clientParts(codec));
    const closed = () => stopped();
    const close = () => void served.close().then(closed, closed);
    node.traps.onTrap(close);
    const stopWatching = closeWhenErased(served, storage, close);
    hibernation?.allowUnloading(() => {
      stopWatching();
      stopped();
    });
    met?.follow(served, stopped);
    return {
      member,
      served,
      storage,
      door,
      client,
      maxBodyBytes,
      largeBodyBytes: 0,
      share,
      hibernation,
    };
  } catch (error) {
    await served.close();
    throw node.traps.failure ?? error;
  }
}

/** Returns a function that stops watching, after which the storage no longer retains the node. */
function closeWhenErased(served: ServedNode, storage: NodeStorage, close: () => void): () => void {
  const stopWatching = storage.onErased(close);
  served.node.onTick(() => void storage.pollErased());
  served.addListener({ ...NOWHERE, close: async () => stopWatching() });
  return stopWatching;
}

export async function ticketsOf(
  keys: string,
  audiences: readonly string[] = [DEFAULT_CLUSTER_NAME],
  log: Logger,
): Promise<Tickets> {
  const tickets = new Tickets({ audiences });
  logSkippedKeys(await tickets.useKeys(keys), log);
  return tickets;
}

/**
 * Returns the runtime of one object. Objects do not share their MemberTime, which would retain the
 * members that the platform has dropped without closing them.
 */
const objectRuntime = (defer: Defer): Runtime => ({
  ...webRuntime,
  advice: OBJECT_ADVICE,
  application: { ...webRuntime.application, members: memberTime(fakeNow) },
  endOfTurn: defer,
  nextTurn: defer,
});

/** A placeholder listener, because a Durable Object has no listen address. */
const NOWHERE = { host: "", port: 0, close: async () => {} };

const FACTS = {
  version: RINGLET_VERSION,
  platform: "Workers",
  processId: 0,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
};

function newKernel(module: Parameters<typeof instantiate>[0]): KernelExports {
  const { imports, kernelOf } = kernelImports();
  return kernelOf(instantiate(module, imports));
}
