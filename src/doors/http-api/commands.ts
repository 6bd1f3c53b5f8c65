/**
 * Runs the commands of a request to the web door. No two requests use a connection at the same time.
 */
import type { Runtime } from "../../base/runtime.ts";
import { AFTER_REFUSED_SELECT } from "../../client/http/protocol.ts";
import { type MemoryClient, NOT_RUN } from "../../client/memory-client.ts";
import type { CommandArgument, PipelinedClient } from "../../client/pipelined-client.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { type Endpoint, endpointAt } from "./endpoints.ts";
import { singleLineEvent, standardEvent } from "./event-formats.ts";
import { EVENT_STREAM_TYPE, EventStream } from "./event-stream.ts";
import { errorJson, JSON_TYPE, type ReplyFormat } from "./formats.ts";
import type { JsonCommand } from "./json-command.ts";
import type { Target } from "./path-command.ts";
import { asOneCommand, scanWithTypes, withoutTypeOption } from "./typed-scan.ts";
import { type BatchKind, commandName, mayBlock, whyUnanswerable } from "./unanswerable.ts";
import type { WebBody, WrittenReply } from "./written-reply.ts";

export { takesJson } from "./endpoints.ts";

/** The response to a request. */
export interface WebAnswer {
  readonly status: number;
  readonly type?: string;
  /** A streamed body stays open as long as the client is connected. */
  readonly body: WebBody | ReadableStream<Uint8Array>;
  /** The error reply that the body contains, if the request has failed as a whole. */
  readonly error?: string;
  /** True if a command was refused because this member lacks a majority. */
  readonly isRefused?: boolean;
}

/** Defines how an endpoint parses and runs a request. */
export interface WebPage extends Omit<Endpoint, "name"> {
  readonly run: (
    client: MemoryClient,
    commands: readonly JsonCommand[],
    format: ReplyFormat,
    context: RunContext,
  ) => Promise<WebAnswer>;
  /** True if run() leaves no state on the connection but the protocol, unless the commands do. */
  readonly isStateless?: boolean;
}

export interface RunContext {
  readonly runtime: Pick<Runtime, "every">;
  readonly method: string;
  /** True if the connection already has the protocol of the format. */
  readonly hasProtocol: boolean;
  /** Counts the replies so far in the clients' account. Returns false if they may not stay there. */
  admitsWait(): boolean;
  /** Throws RingletError BAD_ARGUMENT or TOO_LONG if one of the commands cannot be sent. */
  requireSendable(): void;
}

const RUNS: Readonly<Record<Endpoint["name"], WebPage["run"]>> = {
  command: inProtocol(runOne),
  pipeline: inProtocol(runAll),
  transaction: runTransaction,
  subscription: runForever,
};

export function pageAt(target: Target): WebPage {
  const { name, methods, read } = endpointAt(target);
  return { methods, read, run: RUNS[name], isStateless: name !== "subscription" };
}

/** Makes an endpoint switch its connection to RESP3 first, if the reply format needs that. */
function inProtocol(run: WebPage["run"]): WebPage["run"] {
  return (client, commands, format, context) => {
    if (context.hasProtocol) return run(client, commands, format, context);
    return reply(client, ["HELLO", "3"]).then((hello) =>
      hello.type === "error" ? failure(hello.text) : run(client, commands, format, context),
    );
  };
}

async function runForever(
  client: MemoryClient,
  [command]: readonly JsonCommand[],
  format: ReplyFormat,
  { runtime, method }: RunContext,
): Promise<WebAnswer> {
  const hello = await reply(client, ["HELLO", "3"]);
  if (hello.type === "error") return answer(hello, format);
  const stream = new EventStream(
    client,
    runtime,
    method === "POST" ? singleLineEvent : standardEvent,
  );
  const [name, ...channels] = command!.map((word) => argumentText(word));
  const subscribed = await reply(client, [name!, ...command!.slice(1)]);
  if (subscribed.type === "error") return answer(subscribed, format);
  for (const [i, channel] of channels.entries()) stream.sendEvent([name!, channel, String(i + 1)]);
  return { status: 200, type: EVENT_STREAM_TYPE, body: stream.body };
}

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });
const argumentText = (word: CommandArgument): string =>
  word instanceof Uint8Array ? UTF8.decode(word) : String(word);

async function runOne(
  client: PipelinedClient,
  [command]: readonly JsonCommand[],
  format: ReplyFormat,
): Promise<WebAnswer> {
  return answer(await answerable(client, command!, "alone", format), format);
}

export async function runAll(
  client: PipelinedClient,
  commands: readonly JsonCommand[],
  format: ReplyFormat,
  context: RunContext,
): Promise<WebAnswer> {
  const hasTransaction = commands.some((command) => commandName(command) === "multi");
  // A request that is sent in several parts must not be refused after its first part has run.
  if (commands.some((command) => mayBlock(command) || endsPart(command))) context.requireSendable();
  const replies: (RespValue | WrittenReply)[][] = [];
  let pending: Promise<RespValue | WrittenReply>[] = [];
  let isQueued = false;
  const toSend = hasTransaction ? commands.map(asOneCommand) : commands;
  for (const [index, command] of toSend.entries()) {
    if (hasTransaction) isQueued = QUEUES.get(commandName(command)) ?? isQueued;
    // The earlier replies stay in memory for as long as a command blocks.
    if (!isQueued && mayBlock(command) && pending.length + replies.length !== 0) {
      replies.push(await Promise.all(pending));
      pending = [];
      if (!context.admitsWait()) {
        replies.push([{ type: "error", text: NO_MEMORY_TO_WAIT }]);
        continue;
      }
    }
    pending.push(answerable(client, command, "pipeline", format).catch(replyIfNotRun));
    if (!endsPart(command)) continue;
    replies.push(await Promise.all(pending));
    pending = [];
    const last = replies.at(-1)!.at(-1)!;
    if (isQueued || last.type !== "error" || !isSelect(command)) continue;
    const text = `${AFTER_REFUSED_SELECT}: ${last.text}`;
    replies.push(commands.slice(index + 1).map(() => ({ type: "error", text })));
    break;
  }
  replies.push(await Promise.all(pending));
  const all = replies.flat();
  if (all[0]?.type === "error" && STOPPING.test(all[0].text)) return failure(all[0].text);
  return { status: 200, type: format.type, body: format.all(all) };
}

const isSelect = (command: JsonCommand): boolean => commandName(command) === "select";

/**
 * Returns true if a pipeline must wait for this command's reply before it sends the next command.
 * If a SELECT fails, the next commands would run in the wrong database. A SCAN that returns types
 * must read them before the next commands change the keys.
 */
const endsPart = (command: JsonCommand): boolean =>
  isSelect(command) || withoutTypeOption(command) !== undefined;

/** The commands that begin (true) or end a transaction. */
const QUEUES: ReadonlyMap<string, boolean> = new Map([
  ["multi", true],
  ["exec", false],
  ["discard", false],
  ["reset", false],
]);

const NO_MEMORY_TO_WAIT =
  "OOM the blocking command was not run: the replies before it would exceed the budget of all clients (in-flight-budget) while it waits. Send it in a request of its own";

/** Turns a shutdown into an error reply, so that the commands before it still get their replies. */
function replyIfNotRun(error: Error): RespValue {
  if (error.message !== NOT_RUN) throw error;
  return { type: "error", text: `ERR ${NOT_RUN}` };
}

async function runTransaction(
  client: PipelinedClient,
  commands: readonly JsonCommand[],
  format: ReplyFormat,
): Promise<WebAnswer> {
  for (const command of commands) {
    const reason = whyUnanswerable(command, "transaction");
    if (reason !== undefined) return answer({ type: "error", text: reason }, format);
  }
  const checks = databaseChecks(commands);
  if (checks.length !== 0) {
    const replies = await Promise.all(checks.map((command) => reply(client, command)));
    const refusal = replies.find(({ type }) => type === "error");
    if (refusal !== undefined) return answer(refusal, format);
  }
  const queued = [["MULTI"], ...commands.map(asOneCommand)].map((command) =>
    reply(client, command),
  );
  const [result] = await Promise.all([reply(client, ["EXEC"]), ...queued]);
  // EXEC reports only that some command could not be queued, so return that command's own error.
  const refused = (await Promise.all(queued)).find(({ type }) => type === "error");
  if (result.type !== "array") return answer(refused ?? result, format);
  return { status: 200, type: format.type, body: format.all(result.items) };
}

/**
 * Returns the commands that try the databases of a transaction before it begins. EXEC would continue
 * in the previous database after the SELECT of one that does not exist.
 */
function databaseChecks(commands: readonly JsonCommand[]): readonly JsonCommand[] {
  const selects = commands.filter(isSelect);
  const beginsInZero = selects.length !== 0 && selects[0] !== commands[0];
  return beginsInZero ? [...selects, ["SELECT", "0"]] : selects;
}

function answerable(
  client: PipelinedClient,
  command: JsonCommand,
  batchKind: BatchKind,
  { maker }: ReplyFormat,
): Promise<RespValue | WrittenReply> {
  const reason = whyUnanswerable(command, batchKind);
  if (reason !== undefined) return Promise.resolve({ type: "error", text: reason });
  const scan = withoutTypeOption(command);
  if (scan !== undefined) return scanWithTypes(scan, (each) => reply(client, each));
  return new Promise((resolve, reject) => {
    const made = (written: WrittenReply) => resolve(written);
    client.send(command, resolve, reject, { maker, made });
  });
}

/**
 * Sends one command and resolves to its reply. Rejects with RingletError if the connection has
 * closed.
 */
export function reply(client: PipelinedClient, command: JsonCommand): Promise<RespValue> {
  return new Promise((resolve, reject) => client.send(command, resolve, reject));
}

/** Converts a single reply into a response. An error reply gets an error status. */
function answer(value: RespValue | WrittenReply, format: ReplyFormat): WebAnswer {
  if (value.type !== "error") return { status: 200, type: format.type, body: format.one(value) };
  return failure(value.text);
}

/** Builds the response for an error reply. It is always JSON, whichever format was requested. */
export function failure(text: string): WebAnswer {
  const status = UNKNOWN_CLIENT.test(text) ? 401 : STOPPING.test(text) ? 503 : 400;
  return { status, type: JSON_TYPE, body: errorJson(text), error: text };
}

/** Matches the errors of commands that were not run because of a shutdown. */
const STOPPING = /^ERR the node is shutting down/;
/** Matches authentication errors, which get status 401. */
const UNKNOWN_CLIENT = /^(?:NOAUTH|WRONGPASS|DENIED|ERR AUTH) /;
