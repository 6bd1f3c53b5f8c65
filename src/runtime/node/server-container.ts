/** Fits the limits of `ringlet serve` to its container, and follows changes of the container's limit. */
import { RingletError } from "../../base/errors.ts";
import { bytesText } from "../../base/quantity-texts.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { placeName } from "../../cluster/placement/member.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { guardClients } from "../../server/host-only.ts";
import { areAllStrict } from "../../server/memory-use.ts";
import { ceilingError, REAL_LIMIT } from "../../store/capacity.ts";
import { ContainerBuffers } from "../../store/container-buffers.ts";
import { ContainerLimit } from "../../store/container-limit.ts";
import {
  dataBytesIn,
  holdsProcesses,
  isTooSmall,
  type Layout,
  limitBytesFor,
  logBytesFor,
  TABLE_FACTOR,
} from "../../store/container-sizes.ts";
import { type EmbeddedStore, OOM_ERROR } from "../../store/embedded-store.ts";
import { mayEvict } from "../../store/fullness.ts";
import { readOrEmpty, watchMemory } from "./cgroups.ts";
import { HeapPacing } from "./heap-pacing.ts";

type Given = Partial<SettingValues>;

/** Returns the lowest memory limit that applies to a server with these flags, in bytes. */
export const containerBytesFor = (given: Given): number | undefined =>
  given.maxMemoryBytes === 0 ? undefined : watchMemory()()?.lowestBytes;

/** Returns the bytes of pages within which a server tries to load its own table. */
export function loadBytesFor(given: Given, members: number): number | undefined {
  const limitBytes = containerBytesFor(given);
  const kind = members > 1 ? "ring" : "standalone";
  const layout = { members, kind, tables: 1, hasBucket: Boolean(given.bucket) } as const;
  return limitBytes && (TABLE_FACTOR * dataBytesIn(limitBytes, layout)) / members;
}

/** Throws RingletError CONTAINER_TOO_SMALL if the kernel would kill these members even without data. */
export function requireContainerFor(given: Given, members: number): void {
  const limitBytes = containerBytesFor(given);
  const layout = { members, kind: "ring", tables: 1 } as const;
  if (members === 1 || limitBytes === undefined || holdsProcesses(limitBytes, layout)) return;
  throw new RingletError(
    "CONTAINER_TOO_SMALL",
    `${members} members need a container of at least ${bytesText(limitBytesFor(0, layout))}, but its memory limit is ${bytesText(limitBytes)}. No data was changed. Raise the limit, or start a new server with fewer --members. To start anyway, set --maxmemory 0`,
  );
}

/** Makes a server evict keys or refuse writes before its container is full. */
export function limitToContainer(
  served: ServedNode,
  given: Given,
  members: number,
  measure = watchMemory(),
): void {
  const { node, dispatcher } = served;
  const { store, settings } = node;
  const { state, clients } = dispatcher;
  const isLifted = () => {
    const isGiven = given.maxMemoryBytes === 0 || settings.changed.has("maxMemoryBytes");
    // A replica applies its primary's writes, and an import loads, through a client connection.
    const isLoading = state.loading !== undefined || state.machine?.isOpen === false;
    return (
      isLoading || state.primary !== undefined || (isGiven && settings.get("maxMemoryBytes") === 0)
    );
  };
  const limit: ContainerLimit = new ContainerLimit({
    settings,
    members,
    tables: () => [store, dispatcher.strict?.store ?? []].flat(),
    measure: () => {
      const found = isLifted() ? undefined : measure();
      return found && { ...found, usedBytes: found.usedBytes ?? members * ownMemoryBytes() };
    },
    errorStart: OOM_ERROR + REAL_LIMIT,
    usualCeilingError: () => ceilingError(settings, store.advice),
    mayEvict: (table: EmbeddedStore) => mayEvict(table, settings.get("maxMemoryPolicy")),
    guardChanged: () => guardClients(store, clients),
    heap: new HeapPacing(),
    isOwnTableUsed: () => !areAllStrict(store, dispatcher.strict),
  });
  store.containerLimit = limit;
  let others: string[] = [];
  dispatcher.onStrict((strict) => {
    strict.containerLimit = limit;
    strict.group.isShortOfMemory = () => limit.isShort;
    strict.group.logMemoryBytes = () =>
      limit.ownDataBytes && logBytesFor(limit.ownDataBytes, others.length > 0);
  });
  const buffers = new ContainerBuffers(settings, members, node.ring !== undefined);
  const report = sizeReporter(served);
  /** The container's limit for which the size of the data has been computed. */
  let sizedFor: number | undefined;
  const sizeData = (limitBytes: number | undefined) => {
    sizedFor = limitBytes;
    others = otherStrictMembers(served);
    const layout = layoutOf(served, members, others.length > 0);
    const divisor = state.machine?.memoryDivisor ?? members;
    limit.ownDataBytes = limitBytes && Math.floor(dataBytesIn(limitBytes, layout) / divisor);
    const ofOthers = isLifted() ? [] : dataBytesOf(served, others);
    settings.limitToContainer(Math.min(limit.ownDataBytes ?? Infinity, ...ofOthers));
    if (limitBytes !== undefined) report(limitBytes, layout);
  };
  const tick = (isResting: boolean) => {
    limit.expire();
    const { container } = limit;
    if (!isResting || container?.lowestBytes !== sizedFor) sizeData(container?.lowestBytes);
    else if (container === undefined) return;
    buffers.fit(container, dispatcher.strict !== undefined);
    limit.tick(store);
  };
  node.onTick(
    () => tick(node.ring?.rest.isOnForRing === true),
    () => (limit.isGuarding ? 0 : Number.POSITIVE_INFINITY),
  );
  state.onChange(() => tick(false));
  tick(false);
}

function layoutOf(served: ServedNode, members: number, copiesSnapshots: boolean): Layout {
  const { store, strict, ring, state } = served.dispatcher;
  const common = { members, hasBucket: state.bucket !== undefined };
  if (strict === undefined) return { ...common, kind: ring ? "ring" : "standalone", tables: 1 };
  const tables = 1 + Number(!areAllStrict(store, strict)) + Number(copiesSnapshots);
  return { ...common, kind: "strict", tables };
}

/** Returns the places of the other members of the node's Raft group. */
function otherStrictMembers({ dispatcher }: ServedNode): string[] {
  const { self, members = [] } = dispatcher.strict?.group.status ?? {};
  return members.map(({ node }) => node).filter((node) => node !== self);
}

/** Every member of a Raft group applies every write, so the smallest container limits them all. */
function dataBytesOf({ node: { ring } }: ServedNode, places: readonly string[]): number[] {
  if (ring === undefined || places.length === 0) return [];
  return ring.topology.members
    .filter((member) => places.includes(placeName(member)))
    .map((member) => Number(ring.members.of(member).condition?.containerDataBytes))
    .filter((bytes) => bytes > 0);
}

/** Returns a function that logs what a container holds, whenever that has changed. */
function sizeReporter({ node: { log, settings }, dispatcher: { state } }: ServedNode) {
  let reported = "";
  return (limitBytes: number, layout: Layout): void => {
    const wantedBytes = state.machine?.maxMemoryBytes ?? settings.get("maxMemoryBytes");
    const inputs = JSON.stringify([limitBytes, layout, wantedBytes]);
    if (inputs === reported) return;
    reported = inputs;
    const dataBytes = dataBytesIn(limitBytes, layout);
    const holds = `The container's memory limit (${bytesText(limitBytes)}) holds ${bytesText(dataBytes)} of data`;
    const needed = () => bytesText(limitBytesFor(wantedBytes, layout));
    if (isTooSmall(limitBytes, layout)) {
      log.warn(
        `${holds}, and is too small for this server: reads, or a ringlet command in the container, could get the server killed. Raise the limit to at least ${needed()}.`,
      );
    } else if (wantedBytes > dataBytes) {
      log.warn(
        `${holds}, so keys are evicted or writes are refused before --maxmemory (${bytesText(wantedBytes)}) is reached. To hold that much, raise the limit to ${needed()}.`,
      );
    } else if (wantedBytes === 0 && settings.isLimitedByContainer) log.info(`${holds}.`);
  };
}

/** Returns the resident memory of this process, without its mapped files if the system reports them. */
function ownMemoryBytes(): number {
  const [, kibibytes] = /^RssAnon:\s*(\d+)/m.exec(readOrEmpty("/proc/self/status")) ?? [];
  return kibibytes === undefined ? process.memoryUsage.rss() : 1024 * Number(kibibytes);
}
