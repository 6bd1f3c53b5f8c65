/** Creates the strict databases of a node (--strict) and connects their components. */

import { RingletError } from "../base/errors.ts";
import { HOW_TO_CHANGE_MODE } from "../base/mode-advice.ts";
import { commands } from "../commands/commands.ts";
import { memcachedCommands } from "../commands/memcached/index.ts";
import { CommandTable } from "../engine/command-table.ts";
import { LogScriptGuard } from "../engine/cross-database-guard.ts";
import { STRICT_GROUP } from "../group/default-group.ts";
import { GroupDefinition } from "../group/definition.ts";
import { OwnLinks } from "../group/links/own-links.ts";
import { requireVoters, whoNow } from "../group/membership/who.ts";
import { isSoleFounder } from "../group/storage/persisted-group.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import type { LuaModules } from "../scripts/lua-instance.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Disk } from "../store/disk/disk.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { strictFsync } from "../store/fsync-policy.ts";
import { DATABASES, type KernelExports } from "../store/kernel/kernel.ts";
import type { Persistence } from "../store/persistence.ts";
import { strictDatabasesIn } from "../store/strict-setting.ts";
import { BackupReports } from "./backup-reports.ts";
import { DatabaseWait } from "./clients/database-wait.ts";
import { Freshness } from "./clients/freshness.ts";
import { MajoritySpace } from "./disk/majority-space.ts";
import { StrictStore } from "./disk/strict-store.ts";
import { StrictKeyspace } from "./keyspace.ts";
import { FULL_NAME, NAME, SHARD_NAME } from "./left-out.ts";
import { DatabaseRequests } from "./log/database-requests.ts";
import { Eviction } from "./machine/eviction.ts";
import { StrictMachine } from "./machine/machine.ts";
import { kernelLimit } from "./machine/memory-limits.ts";
import { takeRecords } from "./machine/records.ts";
import { SharedAccesses } from "./machine/shared-accesses.ts";
import { StrictMember } from "./member.ts";
import { ReadScripts } from "./scripts/read-scripts.ts";
import { ScriptMessages } from "./scripts/script-messages.ts";
import {
  addLogScripts,
  functionInLog,
  type PublishMessage,
  scriptInLog,
} from "./scripts/scripts.ts";
import type { Shards } from "./shards/shards.ts";

export interface OpeningParts {
  readonly node: RingletNode;
  /** The storage, or undefined without persistence. */
  readonly disk: { readonly disk: Disk; readonly persistence: Persistence } | undefined;
  /** Undefined without --strict-shards. */
  readonly shards?: Shards | undefined;
  /** Creates a kernel with all data types, for one table. */
  makeKernel(): KernelExports;
  /** Loads the Lua modules. */
  lua(): LuaModules;
  /** Attaches a search engine to a table. If omitted, the FT.* commands are refused. */
  addSearch?(store: EmbeddedStore): void;
}

/** The delay between becoming ready and loading Lua, in ms. Startup work takes priority. */
const LUA_AFTER_MS = 2000;

/**
 * Returns undefined if the node has no strict databases. Throws RingletError STRICT_HAS_DATA or
 * STRICT_BEHIND.
 */
export function openStrict(parts: OpeningParts): StrictKeyspace | undefined {
  const { node, shards } = parts;
  const { settings, runtime, log, traps } = node;
  const makeKernel = () => traps.watch(parts.makeKernel());
  const { databases, initial } = followDatabases(node);
  if (databases.size === 0 && node.ring?.keeper.document.strict === undefined) return undefined;
  if (node.backend !== undefined) {
    throw new RingletError(
      "STRICT_BEHIND",
      "strict databases are not available in proxy mode, where a backend stores the data. Remove either --strict or the backend",
    );
  }
  requireEmpty(node, initial);
  const { links, places, labelOf } = node.agreeing;
  const definition = new GroupDefinition({ name: STRICT_GROUP });
  const who = shards?.who ?? whoNow(definition, places, settings);
  const isSpare = shards?.memberParts.isSpare() === true;
  // The first members of a shard that was lost become its voters only when they have joined.
  const areAllJoining = who().members.every((place) => places().coming?.includes(place));
  if (!isSpare && !areAllJoining) requireVoters(definition, who(), places());
  const fullName = shards === undefined ? FULL_NAME : SHARD_NAME;
  const table = new CommandTable(
    [...commands, ...memcachedCommands, takeRecords, scriptInLog, functionInLog],
    [],
  );
  const ceilingBytes = kernelLimit(settings.get("ceilingBytes"));
  const maxBulkBytes = settings.get("maxBulkBytes");
  const guard = new LogScriptGuard(initial);
  let opened: StrictKeyspace | undefined;
  const machine = new StrictMachine({
    makeKernel,
    table,
    log,
    ceilingBytes,
    maxBulkBytes,
    buffers: runtime.buffers,
    addSearch: (store) => parts.addSearch?.(store),
    prepare: (store) => {
      store.valueFormat = node.store.valueFormat;
      store.trackAccessesFor(settings.get("maxMemoryPolicy"));
    },
    addScripts: (store) => {
      const publish: PublishMessage = (...message) => {
        messages.note();
        opened?.publish(...message);
      };
      const { supervisor } = addLogScripts(
        store,
        log,
        guard,
        parts.lua,
        publish,
        shards?.scriptSlot(store),
      );
      supervisor.allBindDatabases = () => (node.ring?.bindsDatabases ?? "yes") === "yes";
    },
  });
  const messages = new ScriptMessages(
    machine,
    runtime,
    (): boolean => member.isReady,
    (): void => void member.idle.attend(),
  );
  // The leader of a shard sends the messages of scripts over the links, like all other messages.
  if (shards === undefined) node.messages?.follow(messages);
  const store = storeOf(parts, fullName, !isSpare && isSoleFounder({ links, who }));
  const group = shards?.memberParts ?? { fullName, who, links: new OwnLinks(links, fullName, who) };
  const hasShards = shards !== undefined;
  const setting = settings.get("databases");
  const requests =
    initial.size === DATABASES
      ? new DatabaseRequests({ links, fullName, runtime, machine, setting, hasShards })
      : undefined;
  const member = new StrictMember({
    name: NAME,
    labelOf,
    maxFrameBytes: settings.get("maxFrameBytes"),
    ...group,
    runtime,
    log,
    settings,
    machine,
    store,
    traps,
    withBadLinks: (reason) => node.ring?.withBadLinks(reason) ?? reason,
    postpones: () => settings.get("formatUpgrade") === "postpone",
    wantedDatabases: requests && (() => requests.agreed),
  });
  shards?.attach({ member, machine, store, table });
  node.ring?.keeper.followers.add({
    // The plan gives a shard's leaving members successors, which may vote as its members do.
    objectionTo: ({ lost, goes, comes }) =>
      lost.includes(STRICT_GROUP)
        ? undefined
        : member.own.objectionTo({ goes, comes: shards === undefined ? comes : who().members }),
    countsOn: (place, lost) => !lost.includes(STRICT_GROUP) && member.own.countsOn(place),
    waitsFor: (place, lost) =>
      lost.includes(STRICT_GROUP) ? undefined : member.own.waitsFor(place),
  });
  node.ring?.keeper.ownRecovery.addGroups(() => {
    if (shards === undefined) return [[`group ${STRICT_GROUP}`, member.own]];
    return shards.map.own === undefined ? [] : [[`shard ${shards.map.own.number}`, member.own]];
  });
  const freshness = new Freshness({ runtime, member });
  const codeOf = (digest: string) => (machine.store?.scripts as Scripts | undefined)?.show(digest);
  const space = new MajoritySpace({
    ...group,
    runtime,
    log,
    member,
    space: store?.space,
    table: node.persisted,
    hasOtherDatabases: () => databases.size < DATABASES,
  });
  if (store !== undefined) {
    store.space.user = {
      dataBytes: () => machine.store?.counter("usedBytes") ?? 0,
      reserveBytes: settings.get("diskReserveBytes"),
    };
  }
  const all = new StrictKeyspace({
    space,
    member,
    machine,
    runtime,
    settings,
    databases,
    codeOf,
    freshness,
    disk: store,
    shards,
    backups: shards === undefined ? new BackupReports(links, runtime) : undefined,
    databaseWait:
      requests &&
      new DatabaseWait({
        ...{ member, machine, requests, runtime, settings },
        isSpare: () => shards?.memberParts.isSpare() === true,
      }),
  });
  opened = all;
  const eviction = new Eviction({
    settings,
    member,
    order: all.order,
    store: () => machine.store,
  });
  member.onApplied = eviction.look;
  const accesses = new SharedAccesses({ ...group, runtime, settings, machine, member });
  const readScripts = new ReadScripts(machine, all.order);
  const rest = node.ring?.rest;
  if (rest !== undefined) {
    member.onLeader(rest.interrupt);
    rest.requires(() => member.leader !== undefined && member.hasState && member.isCurrent);
    rest.watches(() => member.own.raft?.configuration);
  }
  let luaAt = Number.POSITIVE_INFINITY;
  node.onTick(() => {
    member.runMaintenance();
    requests?.tick();
    freshness.tick();
    space.tick();
    accesses.tick();
    readScripts.tick();
    eviction.look();
    // Preload Lua. Otherwise the first script's client would wait while every member loads it.
    const now = runtime.monotonic();
    if (luaAt === Number.POSITIVE_INFINITY && member.isReady) luaAt = now + LUA_AFTER_MS;
    if (now < luaAt) return;
    luaAt = Number.MAX_VALUE;
    (machine.store?.scripts as Scripts | undefined)?.prepare();
  });
  return all;
}

/** Returns the sets of StoredStrict, which stay current when a database is made strict. */
function followDatabases({ settings, ring }: RingletNode) {
  const sets = { databases: new Set<number>(), initial: new Set<number>() };
  const read = () => {
    for (const name of ["databases", "initial"] as const) {
      const list = ring?.keeper.document.strict?.[name] ?? settings.get("strictDatabases");
      sets[name].clear();
      for (const index of strictDatabasesIn(list)) sets[name].add(index);
    }
  };
  read();
  // The setting changes before the dispatcher asks which databases are strict.
  settings.onChange("strictDatabases", read);
  ring?.keeper.onChange(read);
  return sets;
}

/** Creates the store for the log. */
function storeOf(
  { node, disk }: OpeningParts,
  fullName: string,
  isOnlyFounder: boolean,
): StrictStore | undefined {
  if (disk === undefined) return undefined;
  const { settings, runtime, log } = node;
  return new StrictStore({
    disk: disk.disk,
    persistence: disk.persistence,
    fullName,
    runtime,
    log,
    fsync: () => strictFsync(settings),
    isSoleFounder: isOnlyFounder,
    acceptsLoss: settings.get("acceptDataLoss"),
  });
}

/**
 * Throws if a strict database has keys written without --strict, which would become unreachable.
 */
function requireEmpty({ store }: RingletNode, databases: ReadonlySet<number>): void {
  for (const { index, size } of store.databases) {
    if (size === 0 || !databases.has(index)) continue;
    throw new RingletError(
      "STRICT_HAS_DATA",
      `database ${index} has ${size} keys that were written while it was not strict, and they would become inaccessible; nothing was changed. Start the node with --strict no, or with the list of strict databases that it had before. ${HOW_TO_CHANGE_MODE}`,
    );
  }
}
