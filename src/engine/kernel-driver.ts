// Feeds requests to the kernel, and runs what the kernel hands over: the loop around feed() and resume().

import { Views } from "../base/views.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { Arguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { CONTEXT, type KernelExports, STATUS } from "../store/kernel/kernel.ts";
import type { KernelMemory } from "../store/kernel/memory.ts";

const TEXT = new TextEncoder();

/** A reply that comes later: resolves to what writes it. The client's next commands wait for it. */
export type LaterReply = Promise<LateWrite>;

/** Writes a reply, or the next part of it. */
export interface LateWrite {
  (reply: RespWriter): void;
  /** What is to come behind that; left out: nothing. */
  readonly rest?: RestOfReply | undefined;
}

/** What comes of a command that does not reply at once. */
export type Outcome = LaterReply | ComesAgain | undefined;

/** The command was not run, and comes again when this has resolved. */
export class ComesAgain {
  readonly when: Promise<void>;

  constructor(when: Promise<void>) {
    this.when = when;
  }
}

/** The parts of a reply that are still to come. */
export interface RestOfReply {
  /** Bytes of them that wait in memory. */
  readonly heldBytes: number;
  /** Whether the next part may not wait for the client to take those before. */
  readonly isPressed: boolean;
  /** Has the next part made, when the one before is written. */
  next(): LaterReply;
  /** Nobody needs them any more. */
  abandon(): void;
}

/** Writes all parts of a reply, one behind the other. */
export async function writeWhole(later: LaterReply, reply: RespWriter): Promise<void> {
  for (let next: LaterReply | undefined = later; next !== undefined; ) {
    const write: LateWrite = await next;
    write(reply);
    next = write.rest?.next();
  }
}

/** Whose requests are fed. */
export interface FeedClient {
  /** Address of its connection in the kernel. */
  readonly kernelConnection: number;
  /** 2 or 3: how its replies are written. */
  readonly protocol: 2 | 3;
  /** Runs one command: writes its reply, or returns a promise of it, or has it come again. */
  execute(args: Arguments, reply: RespWriter): Outcome;
  /** Whether the client is to close: no more of its commands run. */
  readonly closing: boolean;
  /** Whether replies that wait must leave before this client may have a large one. */
  readonly mustWait: boolean;
  /** Whether a command of the host may have a large reply. */
  mayReplyMuch(args: Arguments): boolean;
  /** Sends reply bytes, which are only there until this returns. */
  send(bytes: Uint8Array): void;
}

/** What a feeder tells the ring that its node is part of. */
export interface RingTurn {
  /** Commands have run: frames and replies may wait for the end of the turn. */
  touch(): void;
  /** Sends what waits for other nodes now: there is no room for more. */
  flushLinks(): void;
}

/** How a feed ended. */
export interface FeedOutcome {
  /** Bytes of the input that are done with. */
  consumed: number;
  /** Bytes that the command in progress needs beyond the input, at least; 0: nothing is in progress. */
  wanted: number;
  /** A command waits for this; what is behind it has not been run. */
  later: LaterReply | undefined;
  /** The feed stopped because the client must wait: what is behind `consumed` has not been run. */
  stopped: boolean;
  /** Where it stopped in front of a command that `consumed` counts: this is it, to be fed again before the rest. */
  again: Uint8Array | undefined;
  /** The client sent what is no request; the error has been sent, and the connection must close. */
  broken: boolean;
}

/**
 * One context of the kernel and the loop around it. Not re-entrant: a command that runs other commands uses another Feeder.
 */
export class KernelDriver {
  readonly #store: EmbeddedStore;
  readonly #kernel: KernelExports;
  readonly #memory: KernelMemory;
  /** Address of the context, and the same in words. */
  readonly #context: number;
  readonly #fields: number;
  readonly #output: number;
  readonly #outputBytes: number;
  readonly #input: number;
  readonly #inputBytes: number;
  /** Whether the kernel has taken pages for input that is longer than that. */
  #isInputLong = false;
  /** Views of the output, of the memory as it was when they were made. */
  #views: Views<Uint8Array> | undefined;
  #viewed: Uint8Array | undefined;
  readonly #args: Arguments;
  readonly #ring: RingTurn | undefined;
  readonly #writer = new RespWriter();
  readonly #outcome: FeedOutcome = {
    consumed: 0,
    wanted: 0,
    later: undefined,
    stopped: false,
    again: undefined,
    broken: false,
  };
  /** Commands that the host has run. */
  hostCommands = 0;

  constructor(store: EmbeddedStore, ring?: RingTurn) {
    this.#store = store;
    this.#ring = ring;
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

  /** Where its context lies, in words. */
  get fields(): number {
    return this.#fields;
  }

  /** Gives the context's memory back; the feeder cannot be used any more. */
  close(): void {
    this.#kernel.contextClose(this.#context);
  }

  /**
   * Runs every whole command in `parts`, `total` bytes altogether, that the client sent. Replies go to client.send() in the
   * order of the commands. The outcome is the feeder's own: read it before the next feed().
   * Throws OutOfMemory when linear memory cannot take the input; nothing has been run then.
   */
  feed(client: FeedClient, parts: readonly Uint8Array[], total: number): FeedOutcome {
    const input = this.#place(parts, total);
    const kernel = this.#kernel;
    const outcome = this.#outcome;
    outcome.later = undefined;
    outcome.stopped = false;
    outcome.again = undefined;
    outcome.broken = false;
    this.#ring?.touch();
    let status = kernel.feed(this.#context, client.kernelConnection, input, total);
    for (;;) {
      if (this.#field(CONTEXT.released) !== 0) this.#store.releaseObjects();
      switch (status) {
        case STATUS.host:
          if (client.mustWait && this.#holdsBack(client)) return this.#finish(client, input);
          this.#runOnHost(client);
          if (outcome.later !== undefined || client.closing) return this.#finish(client, input);
          break;
        case STATUS.outputFull:
          this.#sendOutput(client);
          if (client.mustWait) return this.#stop(client, input);
          break;
        case STATUS.large:
          if (client.mustWait) return this.#stop(client, input);
          this.#sendLarge(client);
          break;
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
          return this.#finish(client, input);
      }
      status = kernel.resume(this.#context);
    }
  }

  /**
   * Reads on in a long command that came in part: `bytes` follow what the kernel has read of it. Returns how many bytes are
   * still needed at least, 0 when all of the command should be fed.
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

  /** Where input of so many bytes goes. */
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
    this.#sendOutput(client);
    return outcome;
  }

  #stop(client: FeedClient, input: number): FeedOutcome {
    this.#outcome.stopped = true;
    return this.#finish(client, input);
  }

  /** Stops in front of the command that the kernel has handed over, if its reply may be large. */
  #holdsBack(client: FeedClient): boolean {
    const args = this.#args.point(this.#field(CONTEXT.argv), this.#field(CONTEXT.argc));
    if (!client.mayReplyMuch(args)) return false;
    this.#outcome.again = requestOf(args);
    this.#outcome.stopped = true;
    return true;
  }

  #runOnHost(client: FeedClient): void {
    this.hostCommands++;
    const args = this.#args.point(this.#field(CONTEXT.argv), this.#field(CONTEXT.argc));
    this.#reply(client, (reply) => {
      const later = client.execute(args, reply);
      if (later instanceof ComesAgain) {
        this.#outcome.again = requestOf(args);
        this.#outcome.later = later.when.then(() => () => {});
      } else this.#outcome.later = later;
    });
    this.#store.afterCommand();
  }

  /** Has `write` write a reply, and puts it behind the kernel's output, or sends both where it does not fit. */
  #reply(client: FeedClient, write: (reply: RespWriter) => void): void {
    const writer = this.#writer;
    writer.protocol = client.protocol;
    write(writer);
    const length = writer.length;
    const before = this.#field(CONTEXT.outLength);
    if (before + length <= this.#outputBytes) {
      writer.copyTo(this.#memory.bytes, this.#output + before);
      this.#setOutLength(before + length);
    } else {
      this.#sendOutput(client);
      this.#send(client, writer.view());
    }
    writer.clear();
  }

  /** A value that is larger than the output region: its header behind the output, then the value itself. */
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
    client.send(bytes);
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

const requestOf = (args: Arguments): Uint8Array =>
  encodeRequest(Array.from({ length: args.length }, (_, index) => args.view(index)));

/** A command as clients send it: an array of bulk strings. */
export function encodeRequest(command: readonly Uint8Array[]): Uint8Array {
  const headers = command.map((argument) => TEXT.encode(`$${argument.length}\r\n`));
  const count = TEXT.encode(`*${command.length}\r\n`);
  let length = count.length;
  for (const [i, argument] of command.entries()) {
    length += headers[i]!.length + argument.length + 2;
  }
  const request = new Uint8Array(length);
  request.set(count);
  let at = count.length;
  for (const [i, argument] of command.entries()) {
    request.set(headers[i]!, at);
    at += headers[i]!.length;
    request.set(argument, at);
    at += argument.length;
    request[at++] = 13;
    request[at++] = 10;
  }
  return request;
}

/** Writes a reply whose bytes are there already, a long one part by part. */
export function laterBytes(bytes: Promise<Uint8Array>): LaterReply {
  return bytes.then((reply) => partFrom(reply, 0));
}

/** Bytes of a part. */
const PART_BYTES = 192 * 1024;

function partFrom(reply: Uint8Array, start: number): LateWrite {
  const end = start + PART_BYTES;
  const write = (writer: RespWriter) => writer.raw(reply.subarray(start, end));
  if (end >= reply.length) return write;
  const rest: RestOfReply = {
    heldBytes: reply.length - end,
    isPressed: false,
    next: () => Promise.resolve(partFrom(reply, end)),
    abandon: () => {},
  };
  return Object.assign(write, { rest });
}
