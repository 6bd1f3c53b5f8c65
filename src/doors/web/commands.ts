/** What the paths of the web door run, each request on a connection of its own. */
import type { Runtime } from "../../base/runtime.ts";
import type { MemoryClient } from "../../client/memory-client.ts";
import type { CommandArgument, PipelinedClient } from "../../client/pipelined-client.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { singleLineEvent, standardEvent } from "./event-formats.ts";
import { EVENT_STREAM_TYPE, EventStream, isSubscription } from "./event-stream.ts";
import { errorJson, JSON_TYPE, type ReplyFormat, type WebBody } from "./formats.ts";
import { type JsonCommand, readCommand, readCommands } from "./json-command.ts";
import { pathCommand, type Target } from "./path-command.ts";
import { type Company, whyUnanswerable } from "./unanswerable.ts";
import type { WrittenReply } from "./written-reply.ts";

/** What is answered. */
export interface WebAnswer {
  readonly status: number;
  readonly type?: string;
  /** A stream lasts as long as the connection of its client. */
  readonly body: WebBody | ReadableStream<Uint8Array>;
  /** The error reply that the body contains, if the request has failed as a whole. */
  readonly error?: string;
}

/** How a path runs what a request says. */
export interface WebPage {
  readonly methods: readonly string[];
  /** Throws RingletError BAD_REQUEST. */
  readonly read: (target: Target, body: Uint8Array) => readonly JsonCommand[];
  readonly run: (
    client: MemoryClient,
    commands: readonly JsonCommand[],
    format: ReplyFormat,
    context: { readonly runtime: Pick<Runtime, "every">; readonly method: string },
  ) => Promise<WebAnswer>;
}

const WITH_BODY = ["POST", "PUT"];

const WEB_PAGES: ReadonlyMap<string, WebPage> = new Map<string, WebPage>([
  ["/", { methods: WITH_BODY, read: (_, body) => [readCommand(body)], run: runOne }],
  ["/pipeline", { methods: WITH_BODY, read: (_, body) => readCommands(body), run: runAll }],
  [
    "/multi-exec",
    { methods: WITH_BODY, read: (_, body) => readCommands(body), run: runTransaction },
  ],
]);

/** Every other path is a command itself. */
const COMMAND_PAGE: WebPage = {
  methods: ["GET", "HEAD", ...WITH_BODY],
  read: (target, body) => [pathCommand(target, body)],
  run: runOne,
};

/** What others publish, for as long as the client likes. */
const SUBSCRIPTION_PAGE: WebPage = {
  methods: ["GET", "POST"],
  // The client of Upstash sends an empty command besides.
  read: (target) => [pathCommand(target, NO_BODY)],
  run: runForever,
};
const NO_BODY = new Uint8Array(0);

export function pageAt({ path }: Target): WebPage {
  const page = isSubscription(path.slice(1).split("/")) ? SUBSCRIPTION_PAGE : COMMAND_PAGE;
  return WEB_PAGES.get(path) ?? page;
}

async function runForever(
  client: MemoryClient,
  [command]: readonly JsonCommand[],
  format: ReplyFormat,
  { runtime, method }: Parameters<WebPage["run"]>[3],
): Promise<WebAnswer> {
  const hello = await reply(client, ["HELLO", "3"]);
  if (hello.type === "error") return answer(hello, format);
  const stream = new EventStream(
    client,
    runtime,
    method === "POST" ? singleLineEvent : standardEvent,
  );
  const [name, ...channels] = command!.map((word) => wordOf(word));
  const told = await reply(client, [name!, ...command!.slice(1)]);
  if (told.type === "error") return answer(told, format);
  for (const [i, channel] of channels.entries()) stream.tell([name!, channel, String(i + 1)]);
  return { status: 200, type: EVENT_STREAM_TYPE, body: stream.body };
}

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });
const wordOf = (word: CommandArgument): string =>
  word instanceof Uint8Array ? UTF8.decode(word) : String(word);

async function runOne(
  client: PipelinedClient,
  [command]: readonly JsonCommand[],
  format: ReplyFormat,
): Promise<WebAnswer> {
  return answer(await answerable(client, command!, "alone", format), format);
}

async function runAll(
  client: PipelinedClient,
  commands: readonly JsonCommand[],
  format: ReplyFormat,
): Promise<WebAnswer> {
  const replies = commands.map((command) => answerable(client, command, "pipeline", format));
  return { status: 200, type: format.type, body: format.all(await Promise.all(replies)) };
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
  const queued = [["MULTI"], ...commands].map((command) => reply(client, command));
  const [result] = await Promise.all([reply(client, ["EXEC"]), ...queued]);
  // Of what could not be queued, EXEC says only that there was something.
  const refused = (await Promise.all(queued)).find(({ type }) => type === "error");
  if (result.type !== "array") return answer(refused ?? result, format);
  return { status: 200, type: format.type, body: format.all(result.items) };
}

function answerable(
  client: PipelinedClient,
  command: JsonCommand,
  company: Company,
  { maker }: ReplyFormat,
): Promise<RespValue | WrittenReply> {
  const reason = whyUnanswerable(command, company);
  if (reason !== undefined) return Promise.resolve({ type: "error", text: reason });
  return new Promise((resolve, reject) => {
    const made = (written: WrittenReply) => resolve(written);
    client.send(command, resolve, reject, { maker, made });
  });
}

/** The reply to one command. Rejects with RingletError when the connection has closed. */
export function reply(client: PipelinedClient, command: JsonCommand): Promise<RespValue> {
  return new Promise((resolve, reject) => client.send(command, resolve, reject));
}

/** A command's reply as the whole answer: errors have a status of their own. */
function answer(value: RespValue | WrittenReply, format: ReplyFormat): WebAnswer {
  if (value.type !== "error") return { status: 200, type: format.type, body: format.one(value) };
  return failure(value.text);
}

/** The answer that is the error of one command, which is JSON whatever was asked for. */
export function failure(text: string): WebAnswer {
  const status = UNKNOWN_CLIENT.test(text) ? 401 : 400;
  return { status, type: JSON_TYPE, body: errorJson(text), error: text };
}

/** Errors about who has sent a command. */
const UNKNOWN_CLIENT = /^(?:NOAUTH|WRONGPASS|DENIED|ERR AUTH) /;
