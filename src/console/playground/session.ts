// The state of the playground's command line. Subscriptions and blocking commands run on connections
// of their own, so that the user can type the command that they wait for.

import { BLOCKING_COMMANDS, MAYBE_BLOCKING_COMMANDS } from "../../base/generated/commands.ts";
import { type Bytes, splitCommand } from "../../client/text/bytes.ts";
import { formatReply } from "../../client/text/format-reply.ts";
import { isError, type Reply } from "../../client/text/replies.ts";
import { redactedLine, redactedReply } from "../../client/text/secrets.ts";
import { helpFor } from "../../client/text/syntaxes.ts";
import { type Entry, MAX_ENTRIES } from "../data/command-session.ts";
import { Program } from "./program.ts";
import { type Accept, StreamConnection } from "./stream-connection.ts";
import { SYNTAXES } from "./syntaxes.ts";

/** A command that has not finished. */
export interface Job {
  readonly entry: Entry;
  readonly stop: () => void;
}

/** The commands whose replies continue until they are stopped. */
const STREAMING = /^([ps]?subscribe|monitor)$/;

/** The commands that cannot work here, with the reasons. They match the first arguments. */
const REFUSALS: readonly (readonly [RegExp, string])[] = [
  [/^[ps]?unsubscribe( |$)/, "to end a subscription, press its Stop button or the Escape key."],
  [/^hello 3$/, "the command line uses RESP2."],
  [/^client reply$/, "the command line needs a reply to every command."],
];

export class Session {
  /** The commands and their replies, oldest first. */
  readonly entries: Entry[] = [];
  readonly program = new Program();
  /** The subscriptions and blocked commands, oldest first. */
  readonly jobs = new Set<Job>();
  /** The command that later commands wait for. */
  running: Job | undefined;
  readonly #accept: Accept;
  readonly #onChange: () => void;
  readonly #connection: StreamConnection;
  /** The commands since MULTI. Undefined outside a transaction. */
  #queued: Bytes[][] | undefined;
  #queue = Promise.resolve();
  #nextId = 0;

  constructor(accept: Accept, onChange: () => void) {
    this.#accept = accept;
    this.#onChange = onChange;
    this.#connection = new StreamConnection(accept, 0);
    this.#connection.onClose = () => this.#connectionClosed();
  }

  get database(): number {
    return this.#connection.database;
  }

  get #isInTransaction(): boolean {
    return this.#queued !== undefined;
  }

  get prompt(): string {
    return `db${this.database}${this.#isInTransaction ? "(TX)" : ""}>`;
  }

  /** Runs a line after all earlier lines. Resolves when the next line may start. */
  run(line: string): Promise<void> {
    this.#queue = this.#queue.then(async () => void (await this.#runNow(line)));
    return this.#queue;
  }

  /** Like run(), but reuses the subscription or index that an earlier run of the line has created. */
  runExample(line: string): Promise<void> {
    this.#queue = this.#queue.then(async () => {
      const isRunning = [...this.jobs].some(({ entry }) => entry.line === line);
      if (isRunning && line.startsWith("SUBSCRIBE ")) {
        this.program.addReused(splitCommand(line), this.database);
        return this.#show(this.#add(this.prompt, line), "Already listening.");
      }
      const entry = await this.#runNow(line);
      if (entry.isError && entry.output?.includes("Index already exists")) {
        this.program.addReused(splitCommand(line), this.database);
        this.#show(entry, "The index exists already, so the example uses it.");
      }
    });
    return this.#queue;
  }

  /** Stops the running command, or else the newest job. */
  interrupt(): void {
    (this.running ?? [...this.jobs].at(-1))?.stop();
  }

  /** Stops all commands, discards an open transaction, and empties the transcript. */
  reset(): void {
    for (const job of this.jobs) job.stop();
    this.#connection.close();
    this.#clear();
    this.#onChange();
  }

  #clear(): void {
    this.entries.length = 0;
    this.program.clear();
  }

  async #runNow(line: string): Promise<Entry> {
    const entry = this.#add(this.prompt, redactedLine(line));
    try {
      const args = splitCommand(line);
      const start = args.slice(0, 2).join(" ").toLowerCase();
      const name = args[0]!.toLowerCase();
      const refusal = REFUSALS.find(([pattern]) => pattern.test(start))?.[1];
      if (refusal !== undefined) throw new Error(`Nothing was sent: ${refusal}`);
      if (start === "clear") this.#clear();
      else if (name === "help") this.#show(entry, helpFor(SYNTAXES, args.slice(1).join(" ")));
      else if (this.#isInTransaction) await this.#queueCommand(entry, name, args);
      else if (STREAMING.test(name) || mayBlock(name, args)) await this.#startJob(entry, args);
      else await this.#execute(entry, name, args);
    } catch (error) {
      this.#show(entry, (error as Error).message, true);
    }
    this.running = undefined;
    this.#onChange();
    return entry;
  }

  #queueCommand(entry: Entry, name: string, args: Bytes[]): Promise<void> {
    if (STREAMING.test(name) || name === "select") {
      throw new Error(`Nothing was sent: use EXEC or DISCARD before ${name.toUpperCase()}.`);
    }
    return this.#execute(entry, name, args);
  }

  async #execute(entry: Entry, name: string, args: Bytes[]): Promise<void> {
    const connection = this.#connection;
    this.running = { entry, stop: () => connection.close("Stopped. The command may have run.") };
    const [reply] = await connection.send([args]);
    this.#showReply(entry, redactedReply(reply!, [...(this.#queued ?? []), args]));
    // EXEC also ends the transaction if it fails.
    if (name === "exec") this.#queued = undefined;
    if (isError(reply)) return;
    this.program.add(args, this.database, this.#isInTransaction);
    this.#queued?.push(args);
    if (name === "multi") this.#queued = [];
    if (name === "discard" || name === "reset") this.#queued = undefined;
    if (name === "select") connection.database = Number(args[1]);
    if (name === "reset") connection.database = 0;
    if (name === "quit") connection.close();
  }

  /** Resolves when the database has accepted the job's connection, so that later lines run after it. */
  async #startJob(entry: Entry, args: Bytes[]): Promise<void> {
    const connection = new StreamConnection(this.#accept, this.database);
    const job: Job = { entry, stop: () => connection.close("Stopped.") };
    const isStreaming = STREAMING.test(args[0]!.toLowerCase());
    let hasReplied = false;
    this.running = job;
    await connection.send([["PING"]]);
    this.jobs.add(job);
    this.program.addJob(args, this.database);
    connection.onClose = () => {
      this.jobs.delete(job);
      if (isStreaming && hasReplied) this.#show(this.#add("←", entry.line), "Stopped listening.");
      this.#onChange();
    };
    // Later replies get entries of their own, so that the transcript stays in order.
    connection.onMessage = (reply) => this.#showReply(this.#add("←", entry.line), reply);
    const target = () => (this.entries.at(-1) === entry ? entry : this.#add("←", entry.line));
    entry.output = "Waiting. You can run other commands meanwhile.";
    connection.send([args]).then(
      ([reply]) => {
        // Messages that arrive with the first reply have been shown already.
        this.#showReply(isStreaming ? entry : target(), reply!);
        hasReplied = !isError(reply);
        if (!isStreaming || isError(reply)) connection.close();
      },
      ({ message }: Error) => this.#show(entry, message),
    );
  }

  #connectionClosed(): void {
    if (!this.#isInTransaction) return;
    this.#queued = undefined;
    this.#show(this.#add("←", "MULTI"), "The transaction has ended with its connection.", true);
  }

  #add(prompt: string, line: string): Entry {
    const entry: Entry = { id: this.#nextId++, prompt, line };
    if (this.entries.push(entry) > MAX_ENTRIES) this.entries.shift();
    this.#onChange();
    return entry;
  }

  #showReply(entry: Entry, reply: Reply): void {
    this.#show(entry, formatReply(reply), isError(reply));
  }

  #show(entry: Entry, output: string, isFailure = false): void {
    entry.output = output;
    entry.isError = isFailure;
    this.#onChange();
  }
}

const mayBlock = (name: string, args: readonly Bytes[]): boolean =>
  BLOCKING_COMMANDS.includes(name) ||
  (MAYBE_BLOCKING_COMMANDS.includes(name) && args.some((arg) => /^block$/i.test(arg)));
