/** Implements get(), set(), del(), execute() and transaction() with the HTTP API. */
import type { TimeoutRuntime } from "../../base/application-time.ts";
import { RingletError } from "../../base/errors.ts";
import { copyArguments } from "../../codec/request-writer.ts";
import { Call, type Result, resultOfSet } from "../call.ts";
import {
  type AnyTransactionOptions as Options,
  ofCall,
  readExecuteOptions,
  readOptions,
  readSetOptions,
  setArguments,
  TRANSACTION_OPTIONS,
} from "../call-options.ts";
import type { CommandMethods } from "../command-client.ts";
import { commandError } from "../command-error.ts";
import { setValueOf } from "../json-values.ts";
import { badArgument, notSent } from "../not-sent.ts";
import type { CommandArgument } from "../pipelined-client.ts";
import type { Reply } from "../plain-reply.ts";
import { type AnyFormat, formatResults } from "../reply-format.ts";
import { wayOf } from "../shared-commands.ts";
import {
  type Commands,
  checkResults,
  enclosed,
  resultsOf,
  type TransactionCommands,
} from "../transaction.ts";
import { Pipelines, type Post } from "./pipelines.ts";
import { jsonArgument } from "./protocol.ts";

export function httpCommands(
  post: Post,
  runtime: TimeoutRuntime,
  format: AnyFormat = "bytes",
): CommandMethods {
  const pipelines = new Pipelines(post);

  /** Sends one command, or the commands of a transaction. */
  const send = async (commands: Commands, options: Options, result: Result, blocks = false) => {
    check(options);
    const encoded = commands.map(encode);
    const call = new Call(commands, result, options.as ?? format, undefined);
    call.limit(options, runtime);
    pipelines.add({
      commands: encoded,
      blocks,
      promise: call.promise,
      answered: (replies) =>
        call.made(replies.length === 1 ? replies[0]! : resultsOf(replies, commands.slice(1))),
      failed: (error) => call.failed(error),
    });
    try {
      return await call.promise;
    } catch (error) {
      // The pipeline also waits for the promise, which hides the caller from the call itself.
      throw commandError(error, undefined);
    }
  };

  return {
    async get(key: CommandArgument, options?: Options, ...more: unknown[]) {
      return send([["GET", key]], readExecuteOptions(ofCall(options, more)), "value");
    },
    async set(key: CommandArgument, value: CommandArgument, options?: Options) {
      const read = readSetOptions(options);
      return send(
        [["SET", key, setValueOf(value, format), ...setArguments(read)]],
        read,
        resultOfSet(read),
      );
    },
    async del(keys: CommandArgument | CommandArgument[], options?: Options, ...more: unknown[]) {
      const command = ["DEL", keys].flat();
      if (command.length === 1) return 0;
      return send([command], readExecuteOptions(ofCall(options, more)), "reply");
    },
    async execute(command: readonly CommandArgument[], options?: Options) {
      const way = wayOf(command);
      if (way === "parted") throw needsConnection(String(command[0]));
      return send([command], readExecuteOptions(options), "reply", way === "own");
    },
    async transaction(commands: TransactionCommands, options?: Options) {
      const read = readOptions(options, TRANSACTION_OPTIONS);
      check(read);
      const built = typeof commands === "function" ? await commands() : commands;
      const results = (await send(enclosed(built), { ...read, as: "bytes" }, "reply")) as Reply[];
      return checkResults(formatResults(results, read.as ?? format, built), read.errors, built);
    },
  } as CommandMethods;
}

function check({ signal, database = 0, consistency, watch = [] }: Options): void {
  if (database !== 0) throw needsConnection("the option database");
  if (consistency !== undefined) throw needsConnection("the option consistency");
  if ([watch].flat().length > 0) throw needsConnection("the option watch");
  if (!signal?.aborted) return;
  const message = "the command was aborted before it was sent";
  throw new RingletError("NOT_SENT", message, { cause: signal.reason });
}

const needsConnection = (what: string): RingletError =>
  badArgument(
    `${what} needs a connection, but this client uses HTTP. Use objectClient(), or createClient() of ringlet/web`,
  );

function encode(command: readonly CommandArgument[]): string {
  try {
    const words = copyArguments(command).map((word, at) =>
      typeof command[at] === "string" ? command[at] : jsonArgument(word),
    );
    return JSON.stringify(words);
  } catch (cause) {
    throw commandError(notSent(cause), command[0]);
  }
}
