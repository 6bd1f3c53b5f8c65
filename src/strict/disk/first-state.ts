/** Writes the Raft log of a new group of one voter, whose state is a copy of an existing table. */
import { LATEST_LOG_VERSION } from "../../base/log-version.ts";
import { type Logger, SILENT } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { CommandTable } from "../../engine/command-table.ts";
import { LogScriptGuard } from "../../engine/cross-database-guard.ts";
import { beginningOf } from "../../group/membership/beginning.ts";
import { LIFE_BYTES, memberId } from "../../group/membership/member-id.ts";
import { START } from "../../raft/position.ts";
import type { LuaModules } from "../../scripts/lua-instance.ts";
import type { Scripts } from "../../scripts/scripts.ts";
import { devicesOf } from "../../store/changes/devices.ts";
import type { Disk } from "../../store/disk/disk.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import type { Persistence } from "../../store/persistence.ts";
import { splitFrames } from "../../store/replication/state-frames.ts";
import { catalogOf } from "../../store/search/index-catalog.ts";
import { FULL_NAME } from "../left-out.ts";
import { encodeBegin, encodeVersion, SECRET_BYTES } from "../log/entry.ts";
import { StrictMachine } from "../machine/machine.ts";
import { pagesOf } from "../machine/table-parts.ts";
import { addLogScripts } from "../scripts/scripts.ts";
import { StrictStore } from "./strict-store.ts";

export interface FirstStateParts {
  /** The table to copy. No client may change it meanwhile. */
  readonly source: EmbeddedStore;
  /** The name of the voter. */
  readonly self: string;
  readonly disk: Disk;
  readonly persistence: Persistence;
  readonly runtime: Runtime;
  readonly log: Logger;
  makeKernel(): KernelExports;
  lua(): LuaModules;
}

/** Resolves when the log is synced. Rejects with RingletError DISK_FULL or DISK_FAILED. */
export async function writeFirstState(parts: FirstStateParts): Promise<void> {
  const { source, disk, persistence, runtime, log } = parts;
  const id = memberId(parts.self, runtime.randomBytes(LIFE_BYTES));
  const configuration = { voters: [id], outgoing: [], learners: [] };
  const at = { index: beginningOf(configuration) + 1, term: START.term + 1 };
  const snapshot = { at, configuration };
  const head = headFor(parts);
  const state = {
    *[Symbol.iterator]() {
      yield head;
      yield* pagesOf(source);
    },
  };
  const store = new StrictStore({
    disk,
    persistence,
    fullName: FULL_NAME,
    runtime,
    log,
    fsync: () => "always",
    isSoleFounder: true,
    acceptsLoss: false,
  });
  try {
    await store.begin(id, configuration);
    const hardState = { term: at.term, vote: undefined, committed: at.index };
    const persist = { state: hardState, entries: [], snapshot, isOptional: false };
    await store.replace(persist, { snapshot, parts: state });
  } finally {
    await store.close();
  }
}

/** Returns the first part of the state, which has everything except the keys. */
function headFor({ source, runtime, makeKernel, lua }: FirstStateParts): Uint8Array {
  const log = SILENT;
  const machine = new StrictMachine({
    makeKernel,
    table: new CommandTable([], []),
    log,
    ceilingBytes: HEAD_CEILING_BYTES,
    maxBulkBytes: HEAD_CEILING_BYTES,
    addScripts: (store) => addLogScripts(store, log, new LogScriptGuard(new Set()), lua),
  });
  const time = Math.floor(runtime.now());
  const nobody = { repliesTo: () => undefined };
  machine.apply(encodeBegin(time, runtime.randomBytes(SECRET_BYTES)), 1, nobody);
  const version = encodeVersion(time, machine.of, LATEST_LOG_VERSION, source.databases.length);
  machine.apply(version, 2, nobody);
  const store = machine.store!;
  store.types.followStamp(source.newestStamp);
  const libraries = (source.scripts as Scripts | undefined)?.libraries.codes ?? [];
  (store.scripts as Scripts).libraries.remember(libraries);
  for (const frame of devicesOf(source).snapshot().flatMap(splitFrames))
    devicesOf(store).load(frame);
  for (const frame of catalogOf(source).snapshot()) catalogOf(store).load(frame);
  const [head] = machine.parts();
  return head!;
}

/** The memory limit of the table from which the first part is taken. It holds no keys. */
const HEAD_CEILING_BYTES = 64 * 1024 * 1024;
