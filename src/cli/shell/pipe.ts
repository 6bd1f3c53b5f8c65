// Implements `ringlet cli --pipe`, which sends the commands on standard input in a pipeline, and
// prints only the errors and a summary.

import { withoutControls } from "../../client/text/bytes.ts";
import { isAggregate, isError } from "../../client/text/replies.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { CannotAskError } from "../refusals.ts";
import { type Args, keyword } from "./client-state.ts";
import { ClosedError, type Connection } from "./connection.ts";
import { argumentsOf, inUtf8, linesOf, MAX_INPUT_BYTES, withoutMark } from "./input.ts";
import type { Output } from "./output.ts";
import { isPrerequisite } from "./script.ts";
import { hasOneReply } from "./session.ts";

const MAX_UNANSWERED_COMMANDS = 1000;
const MAX_UNANSWERED_BYTES = 4 * 1024 * 1024;

/** Resolves to the exit code. */
export async function pipe(connection: Connection, output: Output): Promise<number> {
  const pipeline = new Pipeline(connection, output);
  try {
    try {
      for await (const args of commandsOf(inUtf8(process.stdin))) await pipeline.send(args);
    } finally {
      await pipeline.readReplies();
    }
    if (!pipeline.isInTransaction) return pipeline.errors === 0 ? 0 : 1;
    output.note("the input ends without EXEC, so its last transaction was discarded");
  } catch (error) {
    if (!(error instanceof CannotAskError)) throw error;
    const reason =
      error instanceof ClosedError
        ? `the connection was lost. The commands up to number ${pipeline.sent} may have run`
        : error.message;
    output.note(`stopped after command ${pipeline.replies}: ${reason}`);
  } finally {
    process.stdout.write(`errors: ${pipeline.errors}, replies: ${pipeline.replies}\n`);
  }
  return 1;
}

class Pipeline {
  sent = 0;
  replies = 0;
  errors = 0;
  isInTransaction = false;
  readonly #connection: Connection;
  readonly #output: Output;
  #unansweredBytes = 0;
  #hasLastFailed = false;

  constructor(connection: Connection, output: Output) {
    this.#connection = connection;
    this.#output = output;
  }

  async send(args: Args): Promise<void> {
    const name = keyword(args).toUpperCase();
    if (!hasOneReply(args)) throw new CannotAskError(`--pipe cannot count the replies to ${name}`);
    this.#connection.send(args);
    this.sent++;
    for (const arg of args) this.#unansweredBytes += arg.length;
    if (/^(?:MULTI|EXEC|DISCARD|RESET)$/.test(name)) this.isInTransaction = name === "MULTI";
    if (isPrerequisite(args)) {
      await this.readReplies();
      if (this.#hasLastFailed) throw new CannotAskError(`${name} has failed`);
    } else if (
      this.sent - this.replies >= MAX_UNANSWERED_COMMANDS ||
      this.#unansweredBytes >= MAX_UNANSWERED_BYTES
    ) {
      await this.readReplies();
    }
  }

  /** Waits for the replies to all commands that were sent. */
  async readReplies(): Promise<void> {
    while (this.replies < this.sent) {
      const reply = await this.#connection.next();
      if (isAggregate(reply) && reply.kind === "push") continue;
      this.replies++;
      const failure = (Array.isArray(reply) ? reply : [reply]).find(isError);
      this.#hasLastFailed = failure !== undefined;
      if (failure === undefined) continue;
      this.errors++;
      this.#output.note(`command ${this.replies}: ${withoutControls(failure.error)}`);
    }
    this.#unansweredBytes = 0;
  }
}

/** Reads RESP or one command per line, depending on the start of the input. */
async function* commandsOf(input: AsyncGenerator<Buffer>): AsyncGenerator<Args> {
  const first = await input.next();
  if (first.done) return;
  const start = withoutMark(first.value.toString("latin1"));
  async function* chunks(): AsyncGenerator<Buffer> {
    yield Buffer.from(start, "latin1");
    yield* input;
  }
  if (/^\s*\*/.test(start)) return yield* respCommandsOf(chunks());
  for await (const line of linesOf(chunks())) {
    const args = argumentsOf(line);
    if (args instanceof Error) throw new CannotAskError(args.message);
    if (args.length > 0) yield args;
  }
}

async function* respCommandsOf(input: AsyncIterable<Buffer>): AsyncGenerator<Args> {
  const reader = loadCodec().requestReader({ maxMessageBytes: MAX_INPUT_BYTES });
  let isIncomplete = false;
  for await (const chunk of input) {
    const { commands, status, error } = reader.read(chunk);
    for (const args of commands) yield args.map((arg) => Buffer.from(arg).toString("latin1"));
    if (error !== null) throw new CannotAskError(`${error.message}. ${RESP_RULES}`);
    isIncomplete = status === "incomplete";
  }
  if (isIncomplete) throw new CannotAskError(`the input ends within a command. ${RESP_RULES}`);
}

const RESP_RULES = "In RESP, every line ends with CRLF, and lengths count bytes";
