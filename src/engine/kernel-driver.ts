// Passes a client's requests to the kernel, and runs the commands that the kernel hands back to the
// host. This is the loop around the kernel's feed() and resume().

import type { BufferPool } from "../base/buffer-pool.ts";
import { CONNECTION_WORD, STATUS } from "../base/layouts/calls.ts";
import { Views } from "../base/views.ts";
import { ARRAY, BULK, endLine, headLength, writeHead } from "../codec/resp-lengths.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { Arguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { CONNECTION, CONTEXT, type KernelExports } from "../store/kernel/kernel.ts";
import type { KernelMemory } from "../store/kernel/memory.ts";
import { replyTooLong } from "../store/reply.ts";
import type { Origin } from "./origin.ts";

/** The word of a connection that has its consistency levels, and their value outside a ring. */
const LEVELS_WORD = 4;
const NO_LEVELS = 0xffff;
/** The longest transaction whose opening replies are cached. */
const MAX_CACHED_COMMANDS = 32;

/**
 * A deferred reply. Resolves to a function that writes it, and delays the client's next commands.
 */
export type LaterReply = Promise<LateWrite>;

/** Writes a reply, or the next part of it. */
export interface LateWrite {
  (reply: RespWriter): void;
  /** The remaining parts of the reply. Absent if this is the last part. */
  readonly rest?: RestOfReply | undefined;
  /** Returns requests that were consumed but did not run. Feed them before the remaining input. */
  readonly unrun?: (() => Uint8Array) | undefined;
}

/** Consecutive commands of a ring client that must run at the executor of their keys. */
export interface ForwardedRun {
  /** The address of the client's connection in kernel memory, and its flags and database. */
  readonly connection: number;
  readonly flags: number;
  readonly database: number;
  /** The requests as the client sent them. The bytes are valid only during the call. */
  readonly requests: Uint8Array;
  /** The number of requests. */
  readonly commands: number;
  /** The index of the keys' replica set, and the number of the consistency level. */
  readonly group: number;
  readonly level: number;
  readonly writes: boolean;
  /** The client's Client.origin, which its connection fills in. */
  origin?: Origin | undefined;
}

/** Host commands of one client that start without waiting for each other's replies. */
export interface Pipeline {
  /** Returns true if the next command may start. `isForKernel` is true if the kernel could run it. */
  admits(args: Arguments, isForKernel: boolean): boolean;
  /** Takes the reply to the command that has just started. */
  add(reply: LaterReply | Uint8Array): void;
  /** Returns all replies in order. */
  close(): LaterReply;
}

/** The result of running a command on the host. Undefined if the reply has already been written. */
export type Outcome = LaterReply | ComesAgain | undefined;

/** Signals that the command did not run, and must be retried when `when` resolves. */
export class ComesAgain {
  readonly when: Promise<void>;

  constructor(when: Promise<void>) {
    this.when = when;
  }
}

/** The parts of a reply that have not been written yet. */
export interface RestOfReply {
  /** The number of bytes held in memory for these parts. */
  readonly heldBytes: number;
  /** Whether the next part must be produced even if the client has not read the previous parts. */
  readonly isPressed: boolean;
  /** Produces the next part. Call it after the previous part has been written. */
  next(): LaterReply;
  /** Discards the remaining parts. */
  abandon(): void;
}

/** Writes all parts of a deferred reply in order. */
export async function writeWhole(later: LaterReply, reply: RespWriter): Promise<void> {
  for (let next: LaterReply | undefined = later; next !== undefined;) {
    const write: LateWrite = await next;
    write(reply);
    next = write.rest?.next();
  }
}

/** The client whose requests a KernelDriver runs. */
export interface FeedClient {
  /** The address of the client's connection in kernel memory. */
  readonly kernelConnection: number;
  /** The rules that the kernel checks if the connection is restricted. */
  readonly fastRules?: { readonly bytes: Uint8Array } | undefined;
  /** The RESP version of the client's replies. */
  readonly protocol: 2 | 3;
  /** Runs one command. Writes its reply, returns a promise of it, or returns ComesAgain. */
  execute(args: Arguments, reply: RespWriter): Outcome;
  /**
   * Called before execute(). Returns true if it has given the command back to the kernel, with
   * runHanded() or runTransaction().
   */
  giveBack?(driver: KernelDriver): boolean;
  /** Reports commands that the kernel has run or forwarded, with the kernel's number of the last. */
  ranInKernel?(commands: number, last: number): void;
  /** Forwards a run and returns its replies. Required for the clients of a ring. */
  forward?(run: ForwardedRun): LaterReply;
  /** Returns a pipeline if the commands after this host command need not wait for its reply. */
  openPipeline?(args: Arguments): Pipeline | undefined;
  /** Whether the connection is closing, in which case no further commands run. */
  readonly closing: boolean;
  /** Whether the feed ends after the command that has just run, so that the caller feeds the rest. */
  readonly endsFeed?: boolean;
  /**
   * Returns true if the next reply must wait until output has drained. `next` is the size of its
   * value, or the command that the host is about to run, if either is known.
   */
  mustWait?(next?: number | Arguments): boolean;
  /** Called when all input has run, before the last send(). It may call the kernel. */
  beforeReplies?(): void;
  /** Sends reply bytes. The bytes are valid only during the call. */
  send(bytes: Uint8Array): void;
}

/** The hooks through which a KernelDriver notifies its node's ring. */
export interface RingTurn {
  /** Reports that commands ran, so frames and replies may need flushing at the end of the turn. */
  touch(): void;
  /** Sends the frames queued for other nodes now, because the outbox is full. */
  flushLinks(): void;
}

/** The result of KernelDriver.feed(). */
export interface FeedOutcome {
  /** The number of input bytes that were consumed. */
  consumed: number;
  /**
   * The minimum number of further bytes that an incomplete command needs, or 0 if there is none.
   */
  wanted: number;
  /** The deferred reply of the last command. The commands after it have not run. */
  later: LaterReply | undefined;
  /** Whether feeding stopped for backpressure. The input after `consumed` has not run. */
  stopped: boolean;
  /** A command that `consumed` includes but that did not run. Feed it again before the rest. */
  again: Uint8Array | undefined;
  /**
   * Whether the input was not a valid request. The error has been sent, and the caller must close
   * the connection.
   */
  broken: boolean;
}

/**
 * Drives one kernel context. A driver is not re-entrant: a command that runs other commands needs a
 * second KernelDriver.
 */
export class KernelDriver {
  readonly #store: EmbeddedStore;
  readonly #kernel: KernelExports;
  readonly #memory: KernelMemory;
  /** The byte address of the context. #fields is the same address in 32-bit words. */
  readonly #context: number;
  readonly #fields: number;
  readonly #output: number;
  readonly #outputBytes: number;
  readonly #input: number;
  readonly #inputBytes: number;
  /** Whether the kernel has allocated extra pages for input longer than #inputBytes. */
  #isInputLong = false;
  /** The address after the input of the current feed. */
  #inputEnd = 0;
  /** Cached views of the output region. They are valid as long as the memory is still #viewed. */
  #views: Views<Uint8Array> | undefined;
  #viewed: Uint8Array | undefined;
  readonly #args: Arguments;
  readonly #ring: RingTurn | undefined;
  readonly #writer: RespWriter;
  readonly #outcome: FeedOutcome = {
    consumed: 0,
    wanted: 0,
    later: undefined,
    stopped: false,
    again: undefined,
    broken: false,
  };
  /** The output of the running transaction that did not fit into the output region. */
  #withheld: Uint8Array[] | undefined;
  /** The replies that precede the results of a short transaction, by its number of commands. */
  readonly #openings: (Uint8Array | undefined)[] = [];
  /** The number of commands that ran on the host. */
  hostCommands = 0;

  constructor(store: EmbeddedStore, ring?: RingTurn) {
    this.#store = store;
    this.#ring = ring;
    this.#writer = new RespWriter(store.buffers);
    this.#kernel = store.kernel;
    this.#memory = store.memory;
    this.#context = store.kernel.contextOpen() >>> 0;
    if (this.#context === 0) throw store.outOfMemory();
    this.#fields = this.#context >>> 2;
    this.#output = this.#field(CONTEXT.output);
    this.#outputBytes = this.#field(CONTEXT.outputBytes);
    this.#input = this.#field(CONTEXT.input);
    this.#inputBytes = this.#field(CONTEXT.inputBytes);
    this.#args = new Arguments(store.memory);
  }

  /** The address of the context, in 32-bit words. */
  get fields(): number {
    return this.#fields;
  }

  /** The number of input bytes after the command that the host is running. */
  get bytesAfterCommand(): number {
    return this.#inputEnd - this.#field(CONTEXT.consumed);
  }

  /** Frees the context. The driver cannot be used afterwards. */
  close(): void {
    this.#kernel.contextClose(this.#context);
  }

  /**
   * Runs every complete command in `parts`, which hold `total` bytes. Replies go to client.send()
   * in command order. The returned object is reused, so read it before the next call.
   * Throws OutOfMemory, before running anything, if the input does not fit in linear memory.
   */
  feed(client: FeedClient, parts: readonly Uint8Array[], total: number): FeedOutcome {
    this.#store.containerLimit?.beforeInput(this.#store, total);
    const input = this.#place(parts, total);
    this.#inputEnd = input + total;
    const kernel = this.#kernel;
    const outcome = this.#outcome;
    outcome.later = undefined;
    outcome.stopped = false;
    outcome.again = undefined;
    outcome.broken = false;
    this.#ring?.touch();
    this.#loadRules(client);
    let status = kernel.feed(this.#context, client.kernelConnection, input, total);
    for (;;) {
      switch (status) {
        case STATUS.host:
          this.#reportRan(client);
          if (this.#holdsBack(client)) return this.#finish(client, input);
          if (client.giveBack?.(this) === true) {
            this.#store.afterCommand();
            if (client.closing) return this.#finish(client, input);
            break;
          }
          if (this.#runsPipeline(client)) return this.#finish(client, input);
          this.#runOnHost(client);
          if (outcome.later !== undefined || client.closing || client.endsFeed === true)
            return this.#finish(client, input);
          break;
        case STATUS.outputFull:
          this.#sendOutput(client);
          if (client.mustWait?.()) return this.#stop(client, input);
          break;
        case STATUS.large:
          if (client.mustWait?.(this.#field(CONTEXT.largeLength))) {
            // The command will be fed and counted again.
            this.#memory.words[this.#fields + CONTEXT.ranCommands]!--;
            return this.#stop(client, input);
          }
          this.#sendLarge(client);
          break;
        case STATUS.forward:
          if (client.mustWait?.()) return this.#stop(client, input);
          return this.#forward(client, input);
        case STATUS.ready:
          this.#store.waits.serve();
          break;
        case STATUS.outboxFull:
          this.#ring?.flushLinks();
          break;
        case STATUS.protocolError:
          outcome.broken = true;
          return this.#finish(client, input);
        case STATUS.noMemory:
          this.#reply(client, (reply) =>
            reply.error("OOM the command has more arguments than memory can hold now"),
          );
          outcome.broken = true;
          return this.#finish(client, input);
        default:
          if (this.#field(CONTEXT.outLength) !== 0) client.beforeReplies?.();
          return this.#finish(client, input);
      }
      this.#loadRules(client);
      status = kernel.resume(this.#context);
    }
  }

  /** The arguments of the command that the kernel has handed over. */
  get handedArgs(): Arguments {
    return this.#command();
  }

  /** The kernel's number of that command if runHanded() may be called, and otherwise 0. */
  get handedNumber(): number {
    return this.#store.types.handedCommand(this.#context);
  }

  /** Has the kernel run that command. Returns false if the host must run it after all. */
  readonly runHanded = (): boolean => this.#store.types.runHanded(this.#context) !== 0;

  /** Appends the output of `write` to the replies so far. */
  append(client: FeedClient, write: (reply: RespWriter) => void): void {
    this.#reply(client, write);
  }

  /**
   * If the handed-over command is the MULTI of a transaction that runTransaction() can run, returns
   * its number of commands. Otherwise returns 0. `admits` checks the commands that need the host.
   */
  scanTransaction(admits: (args: Arguments) => boolean): number {
    if (this.#field(CONTEXT.argc) !== 1) return 0;
    const { types } = this.#store;
    let commands = types.scanTransaction(this.#context);
    while (commands < 0) {
      if (!admits(this.#args.point(types.scannedArgv(), types.scannedArgc()))) return 0;
      commands = types.scanOn(this.#context);
    }
    return commands;
  }

  /**
   * Runs the transaction that has just been scanned from the input, without queueing its commands.
   * Nothing is sent before its end, so no reply can precede a part of its writes.
   */
  runTransaction(client: FeedClient, commands: number): void {
    const end = this.#store.types.scannedEnd() >>> 0;
    const flagsAt = client.kernelConnection >>> 2;
    const wasOnHost = (this.#memory.words[flagsAt]! & CONNECTION.host) !== 0;
    this.hostCommands += 2;
    const withheld: Uint8Array[] = [];
    this.#withheld = withheld;
    try {
      this.#openTransaction(client, commands);
      this.#runUntil(client, end);
      this.#reportRan(client);
    } finally {
      this.#withheld = undefined;
      if (!wasOnHost && !client.closing) this.#memory.words[flagsAt]! &= ~CONNECTION.host;
    }
    for (const bytes of withheld) client.send(bytes);
  }

  /** Appends the replies to MULTI and to the queued commands, and the header of EXEC's reply. */
  #openTransaction(client: FeedClient, commands: number): void {
    const writer = this.#writer;
    // As in writeQueued(), the limit of the previous reply must not apply to what follows.
    writer.limitBytes = Number.POSITIVE_INFINITY;
    const opening = this.#openings[commands];
    const before = this.#field(CONTEXT.outLength);
    if (opening !== undefined && before + opening.length <= this.#outputBytes) {
      this.#memory.bytes.set(opening, this.#output + before);
      this.#setOutLength(before + opening.length);
      return;
    }
    writeQueued(writer, commands);
    writer.array(commands);
    if (commands <= MAX_CACHED_COMMANDS) this.#openings[commands] = writer.view().slice();
    this.#flush(client);
  }

  /** Runs commands up to the EXEC that ends at `end`. A reply over the limit becomes an error. */
  #runUntil(client: FeedClient, end: number): void {
    const limitBytes = this.#store.replyLimitBytes;
    const start = this.#outputPosition;
    for (;;) {
      // The kernel knows no limit, so the host runs the commands that could reach it.
      const isNearLimit = limitBytes - ((this.#outputPosition - start) >>> 0) < this.#outputBytes;
      if (isNearLimit && !client.closing)
        this.#memory.words[client.kernelConnection >>> 2]! |= CONNECTION.host;
      const status = this.#kernel.resume(this.#context);
      const leftBytes = limitBytes - ((this.#outputPosition - start) >>> 0);
      if (status === STATUS.outputFull) this.#sendOutput(client);
      else if (status === STATUS.ready) this.#store.waits.serve();
      else if (status === STATUS.large) {
        if (this.#field(CONTEXT.largeLength) < leftBytes) this.#sendLarge(client);
        else this.#reply(client, (reply) => reply.error(replyTooLong({ limitBytes })));
      } else if (status !== STATUS.host) {
        throw new Error(`the kernel stopped inside a transaction with status ${status}`);
      } else if (this.#field(CONTEXT.consumed) >= end) return;
      else {
        if (isNearLimit || client.giveBack?.(this) !== true) this.#runLimited(client, leftBytes);
        this.#store.afterCommand();
      }
    }
  }

  /** Runs a command of a transaction on the host. */
  #runLimited(client: FeedClient, leftBytes: number): void {
    this.hostCommands++;
    this.#reply(client, (reply) => {
      client.execute(this.#command(), reply);
      if (reply.length <= leftBytes) return;
      const text = replyTooLong({ limitBytes: this.#store.replyLimitBytes });
      if (reply.length > text.length) reply.errorInstead(0, text);
    });
  }

  /** The number of bytes that this driver has output, modulo 2^32. */
  get #outputPosition(): number {
    const { words } = this.#memory;
    return words[this.#fields + CONTEXT.taken]! + words[this.#fields + CONTEXT.outLength]!;
  }

  /** The kernel holds the rules of one client, and the host may have changed them or fed others. */
  #loadRules({ fastRules }: FeedClient): void {
    if (fastRules === undefined || fastRules === this.#store.loadedRules) return;
    this.#memory.bytes.set(fastRules.bytes, this.#kernel.rulesAddress() >>> 0);
    this.#store.loadedRules = fastRules;
  }

  /**
   * Continues parsing a long command that has arrived only in part. `bytes` follow the bytes that
   * the kernel has already parsed. Returns the minimum number of bytes still needed, or 0 when the
   * whole command should be passed to feed().
   */
  scan(client: FeedClient, bytes: Uint8Array): number {
    const input = this.#place([bytes], bytes.length);
    if (this.#kernel.scan(this.#context, client.kernelConnection, input, bytes.length) !== 0)
      return 0;
    return this.#field(CONTEXT.wanted);
  }

  #place(parts: readonly Uint8Array[], total: number): number {
    const input = this.#reserve(total);
    const bytes = this.#memory.bytes;
    if (parts.length === 1) {
      bytes.set(parts[0]!, input);
    } else {
      let at = input;
      for (const part of parts) {
        bytes.set(part, at);
        at += part.length;
      }
    }
    return input;
  }

  /** Returns the address of an input region that holds `total` bytes. */
  #reserve(total: number): number {
    const isLong = total > this.#inputBytes;
    if (!isLong && !this.#isInputLong) return this.#input;
    const input = this.#kernel.inputReserve(this.#context, total) >>> 0;
    if (input === 0) throw this.#store.outOfMemory();
    this.#isInputLong = isLong;
    return input;
  }

  #finish(client: FeedClient, input: number): FeedOutcome {
    const outcome = this.#outcome;
    const { words } = this.#memory;
    outcome.consumed = words[this.#fields + CONTEXT.consumed]! - input;
    outcome.wanted = words[this.#fields + CONTEXT.wanted]!;
    this.#reportRan(client);
    this.#sendOutput(client);
    return outcome;
  }

  #reportRan(client: FeedClient): void {
    const { words } = this.#memory;
    const commands = words[this.#fields + CONTEXT.ranCommands]!;
    if (commands === 0) return;
    words[this.#fields + CONTEXT.ranCommands] = 0;
    client.ranInKernel?.(commands, words[this.#fields + CONTEXT.lastCommand]!);
  }

  #stop(client: FeedClient, input: number): FeedOutcome {
    this.#outcome.stopped = true;
    return this.#finish(client, input);
  }

  /**
   * Stops before the command that the kernel handed over, and returns true, if the client must
   * wait for a reply that may be large.
   */
  #holdsBack(client: FeedClient): boolean {
    const args = this.#command();
    if (client.mustWait?.(args) !== true) return false;
    this.#outcome.again = requestOf(args);
    this.#outcome.stopped = true;
    return true;
  }

  /** Ends the feed with the run that starts at the current command as its deferred reply. */
  #forward(client: FeedClient, input: number): FeedOutcome {
    const start = this.#field(CONTEXT.consumed);
    this.#kernel.gatherRun(this.#context);
    const outcome = this.#finish(client, input);
    const { bytes, words } = this.#memory;
    const connection = client.kernelConnection;
    outcome.later = client.forward!({
      connection,
      flags: words[connection >>> 2]!,
      database: words[(connection >>> 2) + CONNECTION_WORD.database]!,
      requests: bytes.subarray(start, this.#field(CONTEXT.consumed)),
      commands: this.#field(CONTEXT.runCommands),
      group: this.#field(CONTEXT.runGroup),
      level: this.#field(CONTEXT.runLevel),
      writes: this.#field(CONTEXT.runWrites) !== 0,
      origin: undefined,
    });
    return outcome;
  }

  /** Returns the command that the kernel has handed over. */
  #command(): Arguments {
    return this.#args.point(this.#field(CONTEXT.argv), this.#field(CONTEXT.argc));
  }

  /**
   * Starts the handed-over command and those after it as a pipeline, whose replies become the
   * deferred reply of this feed. Returns false if the client does not allow that.
   */
  #runsPipeline(client: FeedClient): boolean {
    if (this.#ring === undefined || this.bytesAfterCommand === 0) return false;
    const pipeline = client.openPipeline?.(this.#command());
    if (pipeline === undefined) return false;
    this.#sendOutput(client);
    const writer = this.#writer;
    let consumed: number;
    do {
      this.hostCommands++;
      consumed = this.#field(CONTEXT.consumed);
      writer.protocol = client.protocol;
      const later = client.execute(this.#command(), writer);
      if (later instanceof ComesAgain) this.#outcome.again = requestOf(this.#command());
      // Invalidations may precede a deferred reply.
      if (later !== undefined && writer.length !== 0) this.#send(client, writer.view());
      pipeline.add(
        later instanceof ComesAgain ? untilRetry(later) : (later ?? writer.view().slice()),
      );
      writer.clear();
      this.#store.afterCommand();
    } while (this.#outcome.again === undefined && !client.closing && this.#joins(client, pipeline));
    // The next feed reads the following request again, and also reports an error in it.
    this.#memory.words[this.#fields + CONTEXT.consumed] = consumed;
    this.#setOutLength(0);
    this.#outcome.later = pipeline.close();
    return true;
  }

  /** Has the kernel hand over the next command. Returns true if it is part of the pipeline. */
  #joins(client: FeedClient, pipeline: Pipeline): boolean {
    const at = client.kernelConnection >>> 2;
    const flags = this.#memory.words[at]!;
    const levels = this.#memory.words[at + LEVELS_WORD]!;
    this.#memory.words[at] = flags | CONNECTION.host;
    // For a ring client, the kernel would queue a protocol error before the pipeline's replies.
    this.#memory.words[at + LEVELS_WORD] = levels | NO_LEVELS;
    const status = this.#kernel.resume(this.#context);
    this.#memory.words[at] = flags;
    this.#memory.words[at + LEVELS_WORD] = levels;
    if (status !== STATUS.host) return false;
    const args = this.#command();
    // The kernel leaves commands such as MGET to the host if their keys have different replicas.
    const hasOneKey = this.#kernel.hasOneKey(this.#field(CONTEXT.command), args.length) !== 0;
    return pipeline.admits(args, hasOneKey && (flags & CONNECTION.host) === 0);
  }

  #runOnHost(client: FeedClient): void {
    this.hostCommands++;
    const args = this.#command();
    this.#writer.protocol = client.protocol;
    const later = client.execute(args, this.#writer);
    if (later instanceof ComesAgain) {
      this.#outcome.again = requestOf(args);
      this.#outcome.later = untilRetry(later);
    } else this.#outcome.later = later;
    this.#flush(client);
    this.#store.afterCommand();
  }

  /** Calls `write` and appends its reply to the kernel's output. */
  #reply(client: FeedClient, write: (reply: RespWriter) => void): void {
    this.#writer.protocol = client.protocol;
    write(this.#writer);
    this.#flush(client);
  }

  /** Moves the writer's reply to the kernel's output. Sends both if the reply does not fit. */
  #flush(client: FeedClient): void {
    const writer = this.#writer;
    const { length } = writer;
    const { bytes, words } = this.#memory;
    const at = this.#fields + CONTEXT.outLength;
    const before = words[at]!;
    if (before + length <= this.#outputBytes) {
      writer.copyTo(bytes, this.#output + before);
      words[at] = before + length;
    } else {
      this.#sendOutput(client);
      this.#send(client, writer.view());
    }
    writer.clear();
  }

  /** Sends a value that is larger than the output region directly from kernel memory. */
  #sendLarge(client: FeedClient): void {
    const start = this.#field(CONTEXT.large);
    const length = this.#field(CONTEXT.largeLength);
    this.#reply(client, (reply) => reply.bulkHeader(length));
    this.#sendOutput(client);
    this.#send(client, this.#memory.bytes.subarray(start, start + length));
    this.#reply(client, (reply) => reply.bulkEnd());
  }

  #sendOutput(client: FeedClient): void {
    const { words } = this.#memory;
    const at = this.#fields + CONTEXT.outLength;
    const length = words[at]!;
    if (length === 0) return;
    words[at] = 0;
    this.#send(client, this.#outputView(length));
  }

  #send(client: FeedClient, bytes: Uint8Array): void {
    this.#memory.words[this.#fields + CONTEXT.taken]! += bytes.length;
    if (this.#withheld === undefined) client.send(bytes);
    else this.#withheld.push(bytes.slice());
  }

  #outputView(length: number): Uint8Array {
    const { bytes } = this.#memory;
    if (this.#views === undefined || bytes !== this.#viewed) {
      this.#views = new Views(bytes.subarray(this.#output));
      this.#viewed = bytes;
    }
    return this.#views.first(length);
  }

  #field(index: number): number {
    return this.#memory.words[this.#fields + index]!;
  }

  #setOutLength(length: number): void {
    this.#memory.words[this.#fields + CONTEXT.outLength] = length;
  }
}

/** Returns an empty reply that delays the client until its command can be fed again. */
const untilRetry = ({ when }: ComesAgain): LaterReply => when.then(() => () => {});

const requestOf = (args: Arguments): Uint8Array => encodeRequest(args.views());

/** Writes the replies to MULTI and to its queued commands. */
export function writeQueued(reply: RespWriter, commands: number): void {
  // These are many replies, so the limit of a single reply does not apply.
  reply.limitBytes = Number.POSITIVE_INFINITY;
  reply.ok();
  for (let left = commands; left > 0; left--) reply.simple("QUEUED");
}

/** Encodes a command as a RESP array of bulk strings. */
export function encodeRequest(command: readonly Uint8Array[]): Uint8Array {
  let length = headLength(command.length);
  for (const word of command) length += headLength(word.length) + word.length + 2;
  const request = new Uint8Array(length);
  let at = writeHead(request, 0, ARRAY, command.length);
  for (const word of command) {
    at = writeHead(request, at, BULK, word.length);
    request.set(word, at);
    at = endLine(request, at + word.length);
  }
  return request;
}

/** Wraps the promise of an encoded reply as a LaterReply. A long reply is written in parts. */
export function laterBytes(bytes: Promise<Uint8Array>): LaterReply {
  return bytes.then((replies) => lateBytes(replies));
}

/**
 * Returns a function that writes encoded replies. Long replies are written in parts, and
 * then their buffer returns to `pool` if it was passed on. See BufferPool.passOn().
 */
export const lateBytes = (replies: Uint8Array, pool?: BufferPool): LateWrite =>
  partFrom(replies, 0, pool);

/** The size of one part of a long reply. */
const PART_BYTES = 192 * 1024;
/** The size of a part if the writers borrow their buffers. Fewer writes cost less. */
const POOLED_PART_BYTES = 1024 * 1024;

function partFrom(reply: Uint8Array, start: number, pool: BufferPool | undefined): LateWrite {
  const end = start + (pool === undefined ? PART_BYTES : POOLED_PART_BYTES);
  const write = (writer: RespWriter) => {
    writer.raw(start === 0 && end >= reply.length ? reply : reply.subarray(start, end));
    if (end >= reply.length) pool?.finish(reply);
  };
  if (end >= reply.length) return write;
  const rest: RestOfReply = {
    heldBytes: reply.length - end,
    isPressed: false,
    next: () => Promise.resolve(partFrom(reply, end, pool)),
    abandon: () => {},
  };
  return Object.assign(write, { rest });
}
