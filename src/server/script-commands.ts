// Connects the scripting engine to the dispatcher. Checks permissions for the commands that scripts
// call, and runs those that concern the connection or the node.

import { flagName } from "../base/advice.ts";
import { nextTurn } from "../base/next-turn.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { ScriptPermissions } from "../engine/permissions/script-permissions.ts";
import { REDIS_VERSION } from "../engine/versions.ts";
import {
  EXTENDS_STRING,
  maxChangeBytes,
  maxRecordBytes,
  refusalOfRecord,
} from "../ring/commands/record-size.ts";
import { ScriptReach } from "../ring/commands/script-reach.ts";
import type { IsolateLimits } from "../scripts/isolate-limits.ts";
import type { LuaModules } from "../scripts/lua-instance.ts";
import {
  RingLibraries,
  type RingLibrariesParts,
  type StrictLibraries,
} from "../scripts/ring-libraries.ts";
import type { ScriptConnection, ScriptHost } from "../scripts/script-host.ts";
import { ScriptUndo } from "../scripts/script-undo.ts";
import { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, RingRefusal } from "../store/command.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import { ClientState } from "./client-state.ts";
import { serveCacheRequests } from "./commands/script/ring-cache.ts";
import type { DatabaseFence } from "./conversion/fence.ts";
import type { ClusterMembers } from "./pushes/members-news.ts";
import type { ServingState } from "./serving-state.ts";
import type { CommandHost, ServerRow } from "./session-command.ts";
import { logBusyScript, scriptIn } from "./write-blockers.ts";

/** The parts of the dispatcher that scripts use. */
interface ScriptDispatcher extends CommandHost {
  readonly state: ServingState;
  readonly members: ClusterMembers | undefined;
  readonly fence: DatabaseFence | undefined;
  onStrict(listener: (strict: StrictKeyspace) => void): void;
}

/** Creates a node's scripting engine. A runtime without Lua omits it and never loads its code. */
export type MakeScripts = (dispatcher: ScriptDispatcher) => Scripts;

/** Creates the scripting engine and attaches it to the store. `modules` loads Lua on first use. */
export function makeScripts(
  dispatcher: ScriptDispatcher,
  modules: () => LuaModules,
  ofIsolate?: IsolateLimits,
): Scripts {
  const { store, runtime, log, settings, clients, state } = dispatcher;
  const scripts = new Scripts({
    store,
    log,
    modules,
    ofIsolate,
    host: new ServerScriptHost(dispatcher),
    redisVersion: REDIS_VERSION,
    monotonic: () => runtime.monotonic(),
    nextTurn: () => nextTurn(runtime),
    busyAfterMs: () => settings.get("busyReplyMs"),
    maxBytes: settings.get("scriptMemoryBytes"),
    ofRing: store.replicated
      ? {
          requestTimeoutMs: () => settings.get("requestTimeoutMs"),
          keepAlive: (leftMs) => dispatcher.ring?.ring.keepAlive?.(leftMs),
        }
      : undefined,
  });
  store.scripts = scripts;
  scripts.lua.rights.monitors = dispatcher.monitors;
  scripts.lua.rights.logs = dispatcher.timings;
  serveCacheRequests(dispatcher);
  scripts.ringLibraries = ringLibrariesOf(dispatcher, scripts);
  scripts.onBusy((isBusy) => {
    state.busyText = scripts.busyText;
    logBusyScript(log, scriptIn(scripts.busyText));
    for (const { session } of clients) session.setHostOnly("busy", isBusy);
  });
  clients.onAdd(({ session }) => {
    if (scripts.busyText !== undefined) session.setHostOnly("busy", true);
  });
  return scripts;
}

/** Sets up the replication of function libraries, if the node stores keys as a ring member. */
function ringLibrariesOf(
  host: ScriptDispatcher,
  { libraries }: Scripts,
): RingLibraries | undefined {
  const { ring, backend, strict, runtime, log, settings } = host;
  if (ring === undefined || backend !== undefined) return undefined;
  const inLog = (keyspace: StrictKeyspace): StrictLibraries => ({
    codes: () => (keyspace.store?.scripts as Scripts | undefined)?.libraries.codes ?? [],
    catchUp: () => keyspace.catchUp(),
  });
  const parts: RingLibrariesParts = {
    ring: ring.ring,
    onMembers: (listener) => host.members?.onChange(listener),
    libraries,
    runtime,
    log,
    requestTimeoutMs: () => settings.get("requestTimeoutMs"),
  };
  const ringLibraries = new RingLibraries(parts, strict && inLog(strict));
  if (strict === undefined) host.onStrict((opened) => ringLibraries.useLog(inLog(opened)));
  return ringLibraries;
}

const IN_SCRIPT = { isInScript: true };

class ServerScriptHost implements ScriptHost {
  readonly undo: ScriptUndo;
  readonly #host: ScriptDispatcher;
  readonly #maxRecordBytes: number;
  readonly #permissions = new ScriptPermissions();
  /** The client state in which scripts run connection commands such as SELECT. */
  #session: ClientState | undefined;

  constructor(host: ScriptDispatcher) {
    this.#host = host;
    this.#maxRecordBytes = maxRecordBytes(host.settings.get("maxFrameBytes"));
    this.undo = new ScriptUndo(host.store, { maxChangeBytes: () => maxChangeBytes(host.settings) });
  }

  find(args: Arguments): ServerRow | undefined {
    return this.#host.table.findFrom(args, 0);
  }

  refusal(client: unknown, row: ServerRow, args: Arguments, database: number) {
    if (client instanceof ClientState && client.disabled?.has(row)) {
      return "ERR Unknown Redis command called from script";
    }
    const { primary } = this.#host.state;
    if (primary !== undefined && row.write) return primary.refusal(true);
    if (client instanceof ScriptReach && row.keyspace !== undefined) {
      const { ring, crossTag, growth } = this.#host.ring!;
      const beyond =
        crossTag?.refusalInScript(client, row.keyspace, args) ??
        client.refusal(ring, row.keyspace, args, database, this.#host.store.advice);
      if (beyond !== undefined) {
        growth?.refusedScripts.record(client, row.fullName);
        return new RingRefusal(beyond);
      }
      const tooLong = row.write && client.isReplicated && this.#refusalOfSize(row, args, database);
      if (tooLong) return new RingRefusal(tooLong);
    }
    try {
      if (client instanceof ClientState)
        this.#host.access.require(client, row, args, database, IN_SCRIPT);
      else if (client instanceof ScriptReach)
        this.#permissions.require(client.permissions, row, args, database);
    } catch (error) {
      if (error instanceof CommandError) return error.message;
      throw error;
    }
    try {
      this.#host.keyspaces.guard.checkOfScript(database, row.fullName, args);
      this.#host.fence?.checkOfScript(database, row.fullName, args);
      return undefined;
    } catch (error) {
      if (error instanceof CommandError) return new RingRefusal(error.message);
      throw error;
    }
  }

  /** Returns the error reply if a write could not be replicated because a value is too long. */
  #refusalOfSize({ fullName }: ServerRow, args: Arguments, database: number): string | undefined {
    const limitBytes = this.#maxRecordBytes;
    const { store } = this.#host;
    const mayExtend = limitBytes < store.maxBulkBytes && EXTENDS_STRING.has(fullName);
    if (!mayExtend && args.totalBytes <= limitBytes) return undefined;
    const table = store.databases[database]!;
    const entry = mayExtend ? table.peek({ pointer: args.pointer(1), length: args.size(1) }) : 0;
    const length = entry === 0 ? 0 : table.length(entry);
    return refusalOfRecord(fullName, args.views(), limitBytes, length, store.advice);
  }

  isFree(client: unknown): boolean {
    if (this.#host.state.primary !== undefined) return false;
    if (this.#host.keyspaces.all.length > 1 || this.#host.fence !== undefined) return false;
    if (client instanceof ScriptReach) {
      const { ring, crossTag } = this.#host.ring!;
      // The kernel limits strings only by proto-max-bulk-len.
      if (this.#maxRecordBytes < this.#host.store.maxBulkBytes && client.isReplicated) return false;
      const isFree = client.permissions === undefined && client.mayCallKernel(ring);
      return isFree && crossTag?.inspectsScript() !== true;
    }
    if (!(client instanceof ClientState)) return true;
    return client.permissions === undefined && client.disabled?.isInKernel !== true;
  }

  isAlwaysFree(): boolean {
    return true;
  }

  run(
    _client: unknown,
    row: ServerRow,
    args: Arguments,
    reply: RespWriter,
    connection: ScriptConnection,
  ): void {
    if (this.#publishesLater(row, args, reply)) return;
    const session = this.#open();
    session.database = connection.database;
    session.protocol = connection.protocol;
    const host = this.#host;
    const later = row.session!.run({ host, session, args, reply, inTransaction: true });
    connection.database = session.database;
    if (later === undefined) return;
    later.catch(() => {});
    throw new CommandError("ERR This Redis command is not allowed from script");
  }

  /** Answers a PUBLISH whose message must wait because the script may still be undone. */
  #publishesLater({ fullName }: ServerRow, args: Arguments, reply: RespWriter): boolean {
    if ((fullName !== "publish" && fullName !== "spublish") || !this.undo.defers) return false;
    const { channels } = this.#host;
    const kind = fullName === "publish" ? "channel" : "shard";
    const [channel, text] = [args.bytes(1), args.bytes(2)];
    if (!channels.fits(channel, text)) {
      throw new RingRefusal(
        `ERR the message is too long to be sent to other members (${flagName(this.#host.store.advice, "--max-frame")}); this command was not run. Publish a shorter message`,
      );
    }
    reply.integer(channels.countRecipients(kind, channel));
    this.undo.defer(() => channels.publish(kind, channel, text), channel.length + text.length);
    return true;
  }

  #open(): ClientState {
    if (this.#session !== undefined) return this.#session;
    const { store, runtime } = this.#host;
    const connection = store.kernel.connectionOpen() >>> 0;
    if (connection === 0) throw store.outOfMemory();
    const facts = { id: 0, remoteAddress: "", localAddress: "", connectedAt: runtime.now() };
    this.#session = new ClientState(store, connection, facts, true);
    this.#session.isOfScripts = true;
    return this.#session;
  }
}
