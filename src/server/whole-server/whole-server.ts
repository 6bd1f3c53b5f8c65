// Makes several members act as one server. A command with a `scope` in its row runs on the client's
// member and on the other members, and the replies are combined. These are the members of the machine
// on the shared port of `--members`, and for CLIENT with `--one-server` those of the cluster.

import { latin1 } from "../../base/latin1.ts";
import { isOneServer } from "../../base/settings/one-server.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import { errorReply, isError } from "../../engine/encoded-replies.ts";
import { errorText } from "../../engine/error-text.ts";
import {
  encodeRequest,
  type LaterReply,
  lateBytes,
  writeWhole,
} from "../../engine/kernel-driver.ts";
import { RequestReader } from "../../engine/request-reader.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { MemberScope } from "../../store/command.ts";
import { replyTooLong } from "../../store/reply.ts";
import { ClientState } from "../client-state.ts";
import type { Machine } from "../machine.ts";
import { isHidden } from "../own-connections.ts";
import type { CommandHost, ServerRow, SessionCall } from "../session-command.ts";
import { DeferredReplies } from "./deferred-replies.ts";
import { mergeInfo } from "./merge-info.ts";
import { logOf, MERGES, type MergedScope, textOf } from "./merge-replies.ts";
import type {
  Answers,
  AskMembers,
  CommandMessage,
  CommandResult,
  MemberMessage,
  MemberResults,
} from "./messages.ts";
import { MAX_QUEUED_BYTES, MonitorRelay } from "./monitor-relay.ts";
import { deliverInvalidations, RedirectTarget } from "./redirect-target.ts";
import { untilWritesFinish } from "./running-writes.ts";

export interface WholeServerParts {
  readonly host: CommandHost;
  /** The number of this member. */
  readonly member: number;
  readonly ask: AskMembers;
  /** Names a member in an error. */
  nameOf(member: number): string;
  /** Set if the server is a machine, and undefined if it is a cluster. */
  readonly local?: LocalServer;
}

interface LocalServer {
  readonly machine: Pick<Machine, "maxMemoryBytes" | "publicPort">;
  /** The value of --members. */
  readonly members: number;
  /** The process ID of the supervisor. */
  readonly processId: number;
  /** With `--one-server`, the server of the machine's cluster. It runs the commands that it covers. */
  readonly cluster: WholeServer | undefined;
}

/** Client libraries send INFO when they connect, so it does not wait long for a member. */
const INFO_TIMEOUT_MS = 1000;
/** In a cluster, CLIENT LIST leaves out a member that takes longer. */
const LIST_TIMEOUT_MS = 2000;
/** A starting member misses a pause or a monitor if the other members are busy for this long. */
const STATE_TIMEOUT_MS = 5000;

/** The errors with which a member reports that it does not have a client or a cursor. */
const NOT_FOUND = /^-(ERR )?(No such client|Cursor not found|Cursor does not exist)/;
const isNotFound = (reply: Uint8Array) => isError(reply) && NOT_FOUND.test(latin1(reply));

/** A member that has nothing to report replies with an error. */
const isFailure = (scope: MergedScope, reply: Uint8Array) => scope !== "reports" && isError(reply);

const wordsOf = (args: Arguments) => Array.from({ length: args.length }, (_, i) => args.word(i));

/** Returns the argument of REDIRECT in CLIENT TRACKING, or 0 if there is none. */
function redirectIdOf(args: Arguments): number {
  for (let i = 3; i + 1 < args.length; i += args.word(i) === "prefix" ? 2 : 1) {
    if (args.word(i) === "redirect") return Number(args.word(i + 1));
  }
  return 0;
}

const scopeOf = ({ facts: { scope = "any" } }: ServerRow, args: Arguments): MemberScope =>
  typeof scope === "string" ? scope : scope(wordsOf(args));

export class WholeServer {
  readonly deferred: DeferredReplies;
  readonly #parts: WholeServerParts;
  readonly #host: CommandHost;
  readonly #reader: RequestReader;
  readonly #relay: MonitorRelay;
  /** The kernel connection on which the commands of other members' clients run. */
  #connection = 0;
  /** Identifies the last pause of the whole server, as opposed to a pause of this member alone. */
  #sharedPause: Promise<void> | undefined;
  /** True once CLIENT UNPAUSE has run here, which may be newer than another member's state. */
  #wasUnpaused = false;
  /** Until this time, a MONITOR command may still be waiting for the other members. */
  #monitorStartsUntil = 0;

  constructor(parts: WholeServerParts) {
    this.#parts = parts;
    this.#host = parts.host;
    this.deferred = parts.local?.cluster?.deferred ?? new DeferredReplies(parts.host);
    this.#reader = new RequestReader(parts.host.store);
    this.#relay = new MonitorRelay(parts.host.monitors, parts.ask);
  }

  /**
   * Adopts the pause and the monitors that began before this member started, from the member `from`
   * or else from all. Resolves to false if none has answered.
   */
  async adoptState(from?: number): Promise<boolean> {
    const { pause, log } = this.#host;
    const { ask, local } = this.#parts;
    const { results } = await ask({
      message: { kind: "state" },
      timeoutMs: STATE_TIMEOUT_MS,
      ...(from !== undefined && { to: from }),
    });
    for (const { member, result } of results) {
      if (result.hasMonitors && local !== undefined) this.#relay.add(member);
      if (result.pauseMode === undefined || this.#wasUnpaused) continue;
      // PAUSE ALL also delays UNPAUSE, so it would outlive a rolling restart with no way to end it.
      if (result.pauseMode === "all" && local === undefined) continue;
      pause.begin(result.pauseMs, result.pauseMode, log);
      this.#sharedPause = pause.over;
    }
    return results.length > 0;
  }

  /** Returns true if a command needs the other members, so that run() must run it. */
  covers(call: SessionCall, row: ServerRow): boolean {
    const { session, args, inTransaction } = call;
    const { local } = this.#parts;
    if (local?.cluster?.covers(call, row)) return true;
    const scope = scopeOf(row, args);
    const applies = local ? this.#isOnSharedPort(session) : this.#reachesCluster(session, row);
    if (scope === "any" || !applies) return false;
    if (inTransaction && this.deferred.defer === undefined) return false;
    if (scope === "redirect") {
      const id = redirectIdOf(args);
      return !inTransaction && id > 0 && this.#host.clients.get(id) === undefined;
    }
    // Such a ticket may see only a few fields, which need no other member.
    if (scope === "info") return session.ticket?.grant.isAdmin !== false;
    // The reads of one cursor must not overlap.
    return local?.members !== 1 && !(inTransaction && row.facts.group === "search");
  }

  run(call: SessionCall, row: ServerRow): LaterReply | undefined {
    const cluster = this.#parts.local?.cluster;
    if (cluster?.covers(call, row)) return cluster.run(call, row);
    const later = this.#start(call, row);
    return call.inTransaction ? void this.deferred.defer!(later) : later;
  }

  #start(call: SessionCall, row: ServerRow): LaterReply {
    const scope = scopeOf(row, call.args) as Exclude<MemberScope, "any">;
    if (scope === "monitor") return this.#monitor(call);
    if (scope === "redirect") return this.#redirect(call, row);
    const { session, args } = call;
    const { database, protocol } = session;
    const request = encodeRequest(args.views());
    const message: CommandMessage = { kind: "command", request, database, protocol };
    const words = wordsOf(args);
    const own = this.#runHere(call, row);
    // A client that has killed itself is closed only after the combined reply.
    const { closing } = session;
    session.closing = false;
    return own
      .then((result) => {
        if (scope === "info") return this.#info(message, result);
        if (scope === "owner") return this.#findOwner(message, result);
        if (scope === "lines" && this.#parts.local === undefined)
          return this.#listReachable(message, result, words);
        const merged = this.#runEverywhere(message, result, scope, words);
        return row.fullName === "client|pause" ? this.#finishWrites(merged) : merged;
      })
      .then((bytes) => {
        if (!closing && !call.inTransaction) return lateBytes(bytes);
        return (reply: RespWriter) => {
          reply.raw(bytes);
          if (closing) session.closing = true;
        };
      });
  }

  /** Handles a message from another member. */
  async answer(message: MemberMessage): Promise<MemberResults[keyof MemberResults]> {
    const { pause, monitors } = this.#host;
    switch (message.kind) {
      case "command":
        return this.#runForOther(message);
      case "finishWrites":
        return untilWritesFinish(this.#host, this.#timeoutMs);
      case "state": {
        const pauseMode = pause.over === this.#sharedPause ? pause.mode : undefined;
        return { pauseMode, pauseMs: pause.remainingMs, hasMonitors: this.#needsLines };
      }
      case "findClient": {
        const client = this.#host.clients.get(message.clientId);
        return client !== undefined && !isHidden(client.role);
      }
      case "invalidate":
        return deliverInvalidations(this.#host, message);
      case "monitor":
        this.#relay.add(message.member);
        // The new monitor must not receive lines that were queued for an earlier monitor.
        await this.#relay.flush(message.member);
        return true;
      case "lines":
        if (message.lines !== undefined) monitors.send(message.lines, this.#monitors);
        else {
          const reason = `MONITOR output waiting at another member: ${MAX_QUEUED_BYTES}`;
          for (const client of this.#monitors) client.cutOff(reason);
        }
        return this.#needsLines;
    }
  }

  #isOnSharedPort(session: ClientState): boolean {
    return !session.isTrusted && this.#host.clustering.ports.isWholeServer(session);
  }

  /** Returns true for a CLIENT command, unless its port stands for a single member. */
  #reachesCluster(session: ClientState, row: ServerRow): boolean {
    const { clients, clustering, settings, state } = this.#host;
    if (!row.fullName.startsWith("client|") || !isOneServer(settings)) return false;
    if (state.machine !== undefined) return this.#isOnSharedPort(session);
    const { ports } = clustering;
    if (ports.onSentinelPort.has(session) || ports.isClusterNode(session)) return false;
    return !isHidden(clients.get(session.id)?.role);
  }

  get #timeoutMs(): number {
    return this.#host.settings.get("requestTimeoutMs");
  }

  get #monitors() {
    return [...this.#host.monitors.clients].filter(({ session }) => this.#isOnSharedPort(session));
  }

  get #needsLines(): boolean {
    return this.#monitors.length > 0 || this.#host.runtime.monotonic() < this.#monitorStartsUntil;
  }

  /** Starts a command on this member at once, without counting or logging it. */
  async #runHere(call: Omit<SessionCall, "reply">, row: ServerRow): Promise<CommandResult> {
    const { host, session, args } = call;
    const reply = writerFor(session);
    reply.limitBytes = host.store.replyLimitBytes;
    try {
      const later =
        row.session === undefined
          ? host.keyspaces.of(session.database).run(session, row, args, reply, false)
          : row.session.run({ ...call, reply });
      if (later !== undefined) await writeWhole(later, reply);
    } catch (error) {
      const context = { command: row.fullName, log: host.log, tooLong: () => replyTooLong(reply) };
      return { reply: errorReply(errorText(error, context)) };
    }
    if (row.fullName === "client|pause") this.#sharedPause = host.pause.over;
    if (row.fullName === "client|unpause") this.#wasUnpaused = true;
    if (row.facts.scope !== "logEntries") return { reply: reply.view() };
    const log = logOf(host, wordsOf(args));
    const times = log.newest(log.length).map(({ timeMs }) => timeMs);
    return { reply: reply.view(), log: { total: log.total, times } };
  }

  #runForOther({ request, database, protocol }: CommandMessage): Promise<CommandResult> {
    const host = this.#host;
    const { store, runtime, table } = host;
    this.#connection ||= store.kernel.connectionOpen() >>> 0;
    if (this.#connection === 0) throw store.outOfMemory();
    store.setNow(runtime.now());
    const facts = { id: 0, remoteAddress: "", localAddress: "", connectedAt: store.now };
    const session = new ClientState(store, this.#connection, facts, true);
    session.database = database;
    session.protocol = protocol;
    // As in a transaction, INFO does not ask the other shards. The client's member does that.
    return this.#reader.read(request, (args) => ({
      result: this.#runHere({ host, session, args, inTransaction: true }, table.find(args)),
    })).result;
  }

  async #runEverywhere(
    message: CommandMessage,
    own: CommandResult,
    scope: MergedScope,
    words: readonly string[],
  ): Promise<Uint8Array> {
    if (isFailure(scope, own.reply)) return own.reply;
    const answers = await this.#parts.ask({ message, timeoutMs: this.#timeoutMs });
    if (answers.missing.length > 0) {
      const isChange = scope === "all" || scope === "sum" || scope === "max";
      return this.#unreachable(answers, isChange ? PARTLY_DONE : "the reply would be incomplete");
    }
    return this.#merge(message, this.#inOrder(own, answers), scope, words);
  }

  /** Merges CLIENT LIST of the members that answer, so that BullMQ finds workers while one is down. */
  async #listReachable(
    message: CommandMessage,
    own: CommandResult,
    words: readonly string[],
  ): Promise<Uint8Array> {
    if (isError(own.reply)) return own.reply;
    const answers = await this.#parts.ask({ message, timeoutMs: LIST_TIMEOUT_MS, skipsSlow: true });
    return this.#merge(message, this.#inOrder(own, answers), "lines", words);
  }

  #merge(
    message: CommandMessage,
    results: Answers<CommandResult>["results"],
    scope: MergedScope,
    words: readonly string[],
  ): Uint8Array {
    const replies = results.map(({ result }) => result.reply);
    const failure = replies.find((reply) => isFailure(scope, reply));
    if (failure !== undefined) return failure;
    const merged = writerFor(message);
    MERGES[scope]({ host: this.#host, words, results, replies }, merged);
    return merged.view();
  }

  /** Delays the reply of CLIENT PAUSE until the earlier writes have finished on all members. */
  async #finishWrites(pausing: Promise<Uint8Array>): Promise<Uint8Array> {
    const reply = await pausing;
    if (isError(reply)) return reply;
    const [hasFinished, answers] = await Promise.all([
      untilWritesFinish(this.#host, this.#timeoutMs),
      this.#parts.ask({ message: { kind: "finishWrites" }, timeoutMs: 2 * this.#timeoutMs }),
    ]);
    if (answers.missing.length > 0) return this.#unreachable(answers, STILL_WRITING);
    if (hasFinished && answers.results.every(({ result }) => result)) return reply;
    return errorReply(`ERR ${STILL_WRITING}. Repeat the command, or send CLIENT UNPAUSE`);
  }

  /** This member looks for a cursor only after it has checked that the client may read the index. */
  async #findOwner(message: CommandMessage, own: CommandResult): Promise<Uint8Array> {
    if (!isNotFound(own.reply)) return own.reply;
    const answers = await this.#parts.ask({ message, timeoutMs: this.#timeoutMs });
    const found = answers.results.find(({ result }) => !isNotFound(result.reply));
    if (found !== undefined || answers.missing.length === 0) return (found?.result ?? own).reply;
    return this.#unreachable(answers, "the outcome is unknown");
  }

  async #info(message: CommandMessage, own: CommandResult): Promise<Uint8Array> {
    const answers = await this.#parts.ask({ message, timeoutMs: INFO_TIMEOUT_MS, skipsSlow: true });
    const replies = this.#inOrder(own, answers).map(({ result }) => result.reply);
    return replies.find(isError) ?? this.#mergeInfo(message, own.reply, replies, answers.missing);
  }

  #mergeInfo(
    client: Pick<ClientState, "protocol">,
    own: Uint8Array,
    replies: readonly Uint8Array[],
    missing: readonly number[],
  ): Uint8Array {
    const { machine, processId } = this.#parts.local!;
    const text = mergeInfo(textOf(own), replies.map(textOf), {
      processId,
      missing,
      port: machine.publicPort,
      maxMemoryBytes: machine.maxMemoryBytes,
      isStrict: (database) => this.#host.strict?.covers(database) === true,
    });
    const merged = writerFor(client);
    merged.verbatim("txt", text);
    return merged.view();
  }

  async #monitor({ host, session }: SessionCall): LaterReply {
    const { member, ask } = this.#parts;
    const timeoutMs = this.#timeoutMs;
    this.#monitorStartsUntil = host.runtime.monotonic() + 2 * timeoutMs;
    const answers = await ask({ message: { kind: "monitor", member }, timeoutMs });
    if (answers.missing.length > 0)
      return lateBytes(this.#unreachable(answers, "MONITOR was not started"));
    return (reply) => {
      reply.ok();
      host.monitors.join(session);
    };
  }

  /** Runs CLIENT TRACKING after it has looked for the target of REDIRECT on the other members. */
  async #redirect(call: SessionCall, row: ServerRow): LaterReply {
    const { host, session } = call;
    const { ask } = this.#parts;
    const clientId = redirectIdOf(call.args);
    const request = encodeRequest(call.args.views());
    const answers = await ask({
      message: { kind: "findClient", clientId },
      timeoutMs: this.#timeoutMs,
      endsWhenFound: true,
    });
    if (host.clients.get(session.id) === undefined) return () => {};
    const found = answers.results.find(({ result }) => result);
    const remoteTarget = found && new RedirectTarget(ask, { member: found.member, clientId });
    if (remoteTarget === undefined && answers.missing.length > 0) {
      return lateBytes(this.#unreachable(answers, "tracking was not changed"));
    }
    const { result } = this.#reader.read(request, (args) => ({
      result: this.#runHere({ ...call, args, remoteTarget }, row),
    }));
    const { reply } = await result;
    // A new tracker holds its messages until it has started.
    session.tracker?.pending.release(undefined);
    return lateBytes(reply);
  }

  #inOrder(result: CommandResult, { results }: Answers<CommandResult>) {
    const own = { member: this.#parts.member, result };
    return [own, ...results].sort((one, other) => one.member - other.member);
  }

  #unreachable({ missing }: Answers, consequence: string): Uint8Array {
    const { nameOf, local } = this.#parts;
    const members = `${missing.length === 1 ? "member" : "members"} ${missing.map(nameOf).join(", ")}`;
    const remedy = local
      ? "Try again, or send the command to a member's own port"
      : "See ringlet status, and try again";
    return errorReply(`ERR ${members} of this server did not answer, so ${consequence}. ${remedy}`);
  }
}

function writerFor({ protocol }: Pick<ClientState, "protocol">): RespWriter {
  const writer = new RespWriter();
  writer.protocol = protocol;
  return writer;
}

const STILL_WRITING = "earlier writes may still be running, although clients are paused";
const PARTLY_DONE = "the command may have taken effect only on the other members";
