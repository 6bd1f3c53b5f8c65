// One client of the RESP door: keeps what came of a command in progress, feeds whole commands, sends replies in order.

import type { RespWriter } from "../../codec/resp-writer.ts";
import type { SessionClient } from "../../engine/client.ts";
import type {
  FeedOutcome,
  LaterReply,
  LateWrite,
  Outcome,
  RestOfReply,
} from "../../engine/kernel-driver.ts";
import { laterBytes } from "../../engine/kernel-driver.ts";
import { hostOf } from "../../link/failure.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { ClientHandle } from "../../server/clients.ts";
import { ClientPushes } from "../../server/pushes/client-pushes.ts";
import type { Pusher } from "../../server/pushes/pushes.ts";
import type { Arguments } from "../../store/arguments.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { ClientConnection } from "../client-connection.ts";
import type { Sent } from "../pace.ts";
import type { ConnectionOwner } from "./connection-owner.ts";
import { PendingInput, tail } from "./pending-input.ts";

/** Text encoder for the few replies that do not come from a writer. */
const TEXT = new TextEncoder();

export class RespConnection
  extends ClientConnection<ClientState>
  implements SessionClient, ClientHandle
{
  readonly kernelConnection: number;
  readonly #door: ConnectionOwner<RespConnection>;
  readonly #pending: PendingInput;
  readonly #single: Uint8Array[] = [EMPTY];
  /** The other side sends nothing more: close when everything is answered. */
  #ended = false;
  /** Close when no reply waits for other nodes any more. */
  #endsWhenReleased = false;
  readonly #pushes = new ClientPushes();
  /** What is still to come of a reply that is sent in parts; undefined: nothing. */
  #rest: RestOfReply | undefined;
  readonly #hasPace: boolean;

  /** `hasPace`: whether it may send only so fast. */
  constructor(
    door: ConnectionOwner<RespConnection>,
    stream: ByteStream,
    session: ClientState,
    hasPace: boolean,
  ) {
    super(door, stream, session, "client");
    this.#door = door;
    this.#hasPace = hasPace;
    this.#pending = new PendingInput(door);
    this.kernelConnection = session.kernelConnection;
  }

  get protocol(): 2 | 3 {
    return this.session.protocol;
  }

  get closing(): boolean {
    return this.session.closing || this.isClosed;
  }

  get pendingInputBytes(): number {
    return this.#pending.bytes + this.heldInFrontBytes + (this.stream.heldBytes ?? 0);
  }

  /** Whether replies wait for other nodes. */
  #isGated(): boolean {
    return this.#door.gate?.isGated(this.kernelConnection) === true;
  }

  /** Whether it is sent what it does not ask for each time. */
  get isPushedTo(): boolean {
    return this.#pushes.isExpected;
  }

  /** Whether it is to close when what has come is answered. */
  get isFinishing(): boolean {
    return this.#ended;
  }

  get mustWait(): boolean {
    if (this.#rest !== undefined) {
      return this.stream.bufferedBytes > MAX_AHEAD_BYTES && !this.#rest.isPressed;
    }
    return this.#isFull() || this.#door.isOverBudget;
  }

  /** Whether more replies wait than may. */
  #isFull(): boolean {
    return this.unsentBytes > this.#door.outputLimitBytes;
  }

  get unsentBytes(): number {
    const gatedBytes = this.#door.gate?.waitingBytes(this.kernelConnection) ?? 0;
    return this.pendingOutputBytes + gatedBytes;
  }

  override get pendingOutputBytes(): number {
    return super.pendingOutputBytes + (this.#rest?.heldBytes ?? 0) + this.#pushes.heldBytes;
  }

  protected get isEnding(): boolean {
    return this.session.closing;
  }

  protected take(bytes: Uint8Array): void {
    const pending = this.#pending;
    if (!this.waiting && this.#isFull()) this.hold(pending.bytes);
    if (!this.waiting && pending.isWholeWith(bytes)) {
      const total = pending.bytes + bytes.length;
      this.#single[0] = bytes;
      if (pending.bytes === 0) this.#run(this.#single, total);
      else pending.take((parts) => this.#run([...parts, bytes], total));
      this.#single[0] = EMPTY;
      return;
    }
    pending.push(bytes);
    if (this.waiting) {
      this.pauseBehindWait(pending.bytes);
      return;
    }
    if (pending.bytes >= pending.neededBytes && this.#scanIsWhole()) this.#runPending();
  }

  ended(): void {
    this.#ended = true;
    if (!this.waiting) this.#endAfterReplies();
    else if (this.#door.giveUpWait(this)) this.kill(true);
  }

  protected forget(): void {
    this.#pending.take();
    this.session.watched.clear();
    this.#rest?.abandon();
    this.#pushes.closed();
  }

  override drained(): void {
    super.drained();
    this.#pushes.drained();
  }

  push(write: (push: RespWriter) => void): void {
    if (this.isClosed) return;
    try {
      if (this.#rest === undefined) this.#door.writeLate(this, write);
      else this.#pushes.hold(this.protocol, write);
    } catch (error) {
      this.giveUp(error);
    }
  }

  pushBytes(bytes: Uint8Array): void {
    if (this.isClosed) return;
    if (this.#rest === undefined) this.send(bytes);
    else this.#pushes.holdBytes(bytes.slice());
  }

  addPusher(pusher: Pusher): () => void {
    return this.#pushes.add(pusher);
  }

  execute(args: Arguments, reply: RespWriter): Outcome {
    return this.#door.dispatcher.execute(this.session, args, reply);
  }

  mayReplyMuch(args: Arguments): boolean {
    return this.#door.dispatcher.mayReplyMuch(args);
  }

  send(bytes: Uint8Array): void {
    if (!this.#isGated()) this.write(bytes);
    else if (this.takesReplies) this.#door.gate!.append(this.kernelConnection, bytes);
  }

  /** Sends replies that have waited for other nodes. */
  release(bytes: Uint8Array): void {
    this.write(bytes);
  }

  /** No reply waits for other nodes any more. */
  released(): void {
    this.#pushes.drained();
    if (this.#endsWhenReleased && !this.isClosed) this.stream.end();
  }

  /** Counts bytes that came from the client and do not come here: they are for the server behind the node. */
  override passedIn(bytes: number): void {
    super.passedIn(bytes);
    if (this.#hasPace && this.#door.pace.isLimited) this.#spend({ commands: 0, bytes });
    this.session.lastCommandAt = this.lastInputAt;
  }

  /** Answers what has come, then closes. What may wait for ever gets no answer: the client can send it again elsewhere. */
  finish(): void {
    this.#ended = true;
    const isFree = this.waiting ? this.#door.giveUpWait(this) : !this.waitsInFront;
    if (isFree) this.kill(true);
  }

  /** Closes the connection: after what has been answered is sent, or at once. */
  kill(afterReplies: boolean): void {
    if (this.isClosed) return;
    this.session.closing = true;
    if (afterReplies) this.#endAfterReplies();
    else this.stream.destroy();
  }

  /** Closes the connection when what has been answered is sent. */
  #endAfterReplies(): void {
    if (this.#isGated()) this.#endsWhenReleased = true;
    else this.stream.end();
  }

  /** Runs what has waited: after a reply that came late, or when clients are no longer paused. */
  #runPending(): void {
    const { bytes } = this.#pending;
    if (bytes === 0) return;
    this.#door.updateClock();
    this.#pending.take((parts) => this.#run(parts, bytes));
  }

  #run(parts: readonly Uint8Array[], total: number): void {
    const door = this.#door;
    const isPaced = this.#hasPace && door.pace.isLimited;
    const before = isPaced ? door.commandCount : 0;
    let outcome: FeedOutcome;
    try {
      outcome = door.driver.feed(this, parts, total);
    } catch (error) {
      this.#refuseForMemory(error);
      return;
    }
    if (isPaced) this.#spend({ commands: door.commandCount - before, bytes: outcome.consumed });
    if (this.isClosed) return;
    if (outcome.broken) this.explain("noRequest");
    if (outcome.broken || this.session.closing) {
      this.session.closing = true;
      this.#endAfterReplies();
      return;
    }
    const { later, stopped, again } = outcome;
    if (outcome.consumed !== total) this.#keep(parts, total, outcome);
    if (again !== undefined) this.#pending.begin(again);
    if (later !== undefined) this.#waitFor(later);
    if (stopped) this.hold(this.#pending.bytes);
  }

  #spend(sent: Sent): void {
    this.#door.pace.spend(this.#clientName, sent);
    if (!this.isSlowed) this.keepPace();
  }

  /** Reads nothing from the client while it has sent more than it may, over whatever connection. */
  keepPace(): void {
    if (!this.#hasPace || this.isClosed) return;
    const { pace } = this.#door;
    const mustWait = pace.mustWait(this.#clientName);
    if (mustWait && !this.isSlowed) {
      pace.note(this.#clientName);
      this.#door.noteSlowed(this);
    }
    this.setSlowed(mustWait);
  }

  /** Who is behind the connection: whom the ticket names, or else an address. */
  get #clientName(): string {
    const { ticket, facts } = this.session;
    return ticket?.subject === undefined ? hostOf(facts.remoteAddress) : `"${ticket.subject}"`;
  }

  /** Keeps what has not been run. */
  #keep(parts: readonly Uint8Array[], total: number, outcome: FeedOutcome): void {
    const left = total - outcome.consumed;
    // What waits behind another command may be many.
    const isOne = outcome.later === undefined && !outcome.stopped && !this.isWaiting;
    if (isOne && left + outcome.wanted > this.#door.maxRequestBytes) {
      this.#refuse("-ERR Protocol error: the command is longer than the limit of a request\r\n");
      return;
    }
    this.#pending.begin(tail(parts, outcome.consumed, left), true);
    if (!isOne) return;
    this.#pending.neededBytes = left + outcome.wanted;
    this.#pending.scannedBytes = this.#door.readBytes(this.kernelConnection);
  }

  /** Has the kernel read on in a long command, without copying what it has read; whether all of it may be there. */
  #scanIsWhole(): boolean {
    const pending = this.#pending;
    let wanted: number;
    try {
      wanted = this.#door.driver.scan(this, pending.unread());
    } catch (error) {
      this.#refuseForMemory(error);
      return false;
    }
    pending.scannedBytes = wanted === 0 ? 0 : this.#door.readBytes(this.kernelConnection);
    if (wanted === 0) return true;
    pending.neededBytes = pending.bytes + wanted;
    if (pending.neededBytes > this.#door.maxRequestBytes) {
      this.#refuse("-ERR Protocol error: the command is longer than the limit of a request\r\n");
    }
    return false;
  }

  #waitFor(later: LaterReply): void {
    this.isWaiting = true;
    later
      .catch((error: unknown): LateWrite => {
        if (this.#rest !== undefined) throw error;
        return (reply) => reply.error(`ERR internal error: ${String(error)}`);
      })
      .then((write) => this.#replyLate(write))
      .catch((error: unknown) => this.giveUp(error));
  }

  awaitAnswer(): void {
    this.isWaiting = true;
  }

  answer(replies: Uint8Array): void {
    if (replies.length > MAX_AHEAD_BYTES) {
      this.#waitFor(laterBytes(Promise.resolve(replies.slice())));
      return;
    }
    this.isWaiting = false;
    if (this.isClosed) return;
    try {
      this.send(replies);
      this.#isAnswered();
    } catch (error) {
      this.giveUp(error);
    }
  }

  protected resume(): void {
    if (this.#rest !== undefined) {
      this.#replyOn(this.#rest);
      return;
    }
    this.#runPending();
    if (this.waiting) return;
    this.readOn();
    if (this.#ended) this.#endAfterReplies();
  }

  /** Has the next part of a reply made, as soon as the client has taken most of those before. */
  #replyOn(rest: RestOfReply): void {
    if (this.mustWait) this.hold(this.#pending.bytes);
    else this.#waitFor(rest.next());
  }

  #replyLate(write: LateWrite): void {
    this.isWaiting = false;
    if (this.isClosed || this.session.closing) write.rest?.abandon();
    if (this.isClosed) return;
    this.#door.writeLate(this, write);
    this.#rest = this.session.closing ? undefined : write.rest;
    if (this.#rest !== undefined) {
      this.#replyOn(this.#rest);
      return;
    }
    this.#isAnswered();
  }

  /** A reply that came late is sent as a whole. */
  #isAnswered(): void {
    for (const push of this.#pushes.take()) this.send(push);
    if (this.session.closing) {
      this.#endAfterReplies();
      return;
    }
    this.#pending.forgetProgress();
    this.resume();
  }

  /** What has come does not fit into linear memory. */
  #refuseForMemory(error: unknown): void {
    if (!(error instanceof OutOfMemory)) throw error;
    this.#refuse("-OOM the command is longer than memory can hold now; nothing of it was run\r\n");
  }

  #refuse(reply: string): void {
    this.send(TEXT.encode(reply));
    this.explain("noRequest");
    this.session.closing = true;
    this.#endAfterReplies();
  }
}

const EMPTY = new Uint8Array(0);
/** Bytes that the client has not taken, from which on the next part of a reply waits. */
const MAX_AHEAD_BYTES = 1024 * 1024;
