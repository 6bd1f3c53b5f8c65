// The output side of a RESP connection. It puts pushes between whole replies, holds output that
// must not leave yet, and decides whether the next reply must wait.

import { joined } from "../../codec/concat.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { RestOfReply } from "../../engine/kernel-driver.ts";
import type { ClientState } from "../../server/client-state.ts";
import { isHidden } from "../../server/own-connections.ts";
import { ClientPushes } from "../../server/pushes/client-pushes.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { ChangeFeed } from "../../store/changes/feed.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { Holder } from "../client-memory.ts";
import { ClientOutput, LARGE_REPLY_BYTES, MANY_REPLY_BYTES } from "../client-output.ts";
import { PushBacklog, startsBacklog } from "../push-backlog.ts";
import type { ConnectionOwner } from "./connection-owner.ts";
import { ExpectedReply } from "./expected-reply.ts";
import { HeldOutput } from "./held-output.ts";
import type { ReplyGate } from "./reply-gate.ts";
import type { Forecast, RequestKey } from "./reply-sizes.ts";
import { SubscriptionChanges } from "./subscription-changes.ts";

/** The next part of a reply waits while more than this many bytes are unread. */
export const MAX_AHEAD_BYTES = 1024 * 1024;

/** The parts of a connection that its output uses. */
export interface OutputClient extends Holder {
  readonly session: ClientState;
  readonly gate: ReplyGate | undefined;
  /** Sends encoded pushes after the replies so far. */
  sendPush(bytes: Uint8Array): void;
  giveUp(error: unknown): void;
}

export class RespOutput<Client extends OutputClient> extends ClientOutput {
  readonly pushes = new ClientPushes();
  /** The unsent remainder of a reply that is sent in parts, if any. */
  rest: RestOfReply | undefined;
  /** True while messages wait for the reply to a script, which may have published them. */
  awaitsScript = false;
  readonly #door: ConnectionOwner<Client>;
  readonly #client: Client;
  readonly #isHidden: boolean;
  readonly #expected: ExpectedReply;
  /** Set while the input waits for the reply to an equal request. */
  #awaitedProbe: RequestKey | undefined;
  /** The most memory that `rest` has held. A reply is freed only after its last part. */
  #restBytes = 0;
  /** The bytes that wait to be encoded for HTTP, without and with the remainder of their reply. */
  #queuedBytes = 0;
  #unencodedBytes = 0;
  /** True while pushes wait for the end of any client's script, whose writes they could reveal. */
  #awaitsScriptWrites = false;
  /** The push that is being written, if other clients may receive the same array. */
  #sharedPush: Uint8Array | undefined;
  /** Created on first use. */
  #held: HeldOutput | undefined;
  #subscriptions: SubscriptionChanges | undefined;

  constructor(door: ConnectionOwner<Client>, stream: ByteStream, client: Client) {
    super(door.memory, stream, client);
    this.#door = door;
    this.#client = client;
    this.#isHidden = isHidden(client.role);
    this.#expected = new ExpectedReply(door.memory, door.replySizes);
  }

  override get pendingBytes(): number {
    return this.writtenBytes + (this.rest?.heldBytes ?? 0) + this.pushes.heldBytes;
  }

  /** Like pendingBytes, plus the output that waits for other nodes or is being gathered. */
  get unsentBytes(): number {
    return this.writtenBytes + this.#withheldBytes();
  }

  override get memoryBytes(): number {
    return super.memoryBytes + this.#unwrittenBytes() + this.#heldBytes() + this.pushes.memoryBytes;
  }

  override get heldReplyBytes(): number {
    return super.heldReplyBytes + this.#unwrittenBytes();
  }

  protected override get earlierReplyBytes(): number {
    return super.heldReplyBytes + this.#gatedBytes();
  }

  override get isFull(): boolean {
    // Each chunk of input asks this, and writtenBytes passes through all layers of the stream.
    const bytes = (this.wasAllAccepted ? 0 : this.writtenBytes) + this.#withheldBytes();
    return bytes > this.memory.limits.outputLimitBytes && !this.#isHidden;
  }

  /** The unsent output that has not been written to the stream. */
  #withheldBytes(): number {
    return (
      (this.rest?.heldBytes ?? 0) + this.pushes.heldBytes + this.#gatedBytes() + this.#heldBytes()
    );
  }

  #unwrittenBytes(): number {
    return this.#restBytes + this.#expected.reservedBytes;
  }

  #gatedBytes(): number {
    return this.#client.gate?.waitingBytes(this.#client.session.kernelConnection) ?? 0;
  }

  #heldBytes(): number {
    return (this.#held?.bytes ?? 0) + (this.#subscriptions?.heldBytes ?? 0);
  }

  // ---- Large replies ----

  /** `next` is the size of the reply, or the command that the host is about to run. */
  override mustWait(next: number | Arguments = this.awaitedBytes): boolean {
    const { rest, memory } = this;
    if (rest !== undefined) {
      const aheadBytes = memory.delaysReplies ? MANY_REPLY_BYTES : MAX_AHEAD_BYTES;
      return this.writtenBytes > aheadBytes && !rest.isPressed;
    }
    if (this.#isHidden) return false;
    const { replySizes, dispatcher } = this.#door;
    if (typeof next === "number") {
      const probe = this.#awaitedProbe;
      return super.mustWait(next) || (probe !== undefined && replySizes.hasEnoughProbes(probe));
    }
    if (!super.mustWait(0))
      return (
        memory.delaysReplies && super.mustWait(replySizes.ofCommand(this.#client.session, next))
      );
    // Writes such as GETEX have large replies too, which shows in the client's unsent bytes.
    return this.isFull || this.earlierReplyBytes > MAX_AHEAD_BYTES || dispatcher.mayReplyMuch(next);
  }

  /**
   * Begins the reply to input that is about to run, and returns false if it must wait. `hasEarlier`
   * is true if earlier replies are missing, which would count as this one.
   */
  beginReply(forecast: Forecast | undefined, hasEarlier: boolean): boolean {
    const expected = this.#expected;
    this.#awaitedProbe = undefined;
    if (expected.forecast !== undefined) expected.end();
    if (forecast === undefined) return true;
    const { bytes, request, isProbe } = forecast;
    if (isProbe && this.#door.replySizes.noteProbe(request!)) this.#awaitedProbe = request;
    const mayWait = bytes >= LARGE_REPLY_BYTES || this.#awaitedProbe !== undefined;
    if (mayWait && this.mustWait(bytes)) return false;
    const known = hasEarlier ? { bytes, request: undefined, isProbe: false } : forecast;
    expected.begin(known, this.replyBytes);
    return true;
  }

  /** True if awaitReply() or endReply() must follow the input. */
  get isForeseen(): boolean {
    return this.#expected.forecast !== undefined;
  }

  /** Reserves the memory for the reply, if it was foreseen, because it arrives later. */
  awaitReply(): void {
    if (!this.isForeseen) return;
    this.#expected.awaitReply(this.replyBytes);
    if (this.#expected.reservedBytes !== 0) this.recount();
  }

  /** Records that the reply has arrived, even if `rest` has yet to be sent. */
  endReply(): void {
    if (!this.isForeseen) return;
    const { reservedBytes } = this.#expected;
    this.#expected.answered(this.replyBytes + (this.rest?.heldBytes ?? 0));
    if (reservedBytes !== 0) this.recount();
  }

  /** Records that a part of a reply has been written, which began at `replyBytesBefore`. */
  wrotePart(rest: RestOfReply | undefined, replyBytesBefore: number): void {
    const before = this.#restBytes;
    this.rest = rest;
    this.#restBytes = rest
      ? Math.max(before, rest.heldBytes + this.replyBytes - replyBytesBefore)
      : 0;
    this.endReply();
    if (this.#restBytes !== before) this.recount();
  }

  /**
   * Records a change of the bytes that wait to be encoded for HTTP. The remainder of their reply
   * counts with them, or many replies would be in memory in both forms at once.
   */
  countUnencoded(changeBytes: number): void {
    this.#queuedBytes += changeBytes;
    const bytes = this.#queuedBytes === 0 ? 0 : this.#queuedBytes + this.#restBytes;
    this.#door.memory.expect(bytes - this.#unencodedBytes);
    this.#unencodedBytes = bytes;
  }

  override measureReading(elapsedMs: number): void {
    this.#expected.tick(elapsedMs);
    if (this.rest !== undefined) this.#restBytes = Math.max(this.#restBytes, this.rest.heldBytes);
    super.measureReading(elapsedMs);
  }

  // ---- Output that is held ----

  /** Undefined unless a client of a cluster member has subscribed. */
  get subscriptions(): SubscriptionChanges | undefined {
    const { session } = this.#client;
    if (session.subscriber === undefined) return undefined;
    const { ring, strict, backend, clustering } = this.#door.dispatcher;
    if ((ring ?? strict) === undefined || backend !== undefined) return undefined;
    this.#subscriptions ??= new SubscriptionChanges(
      clustering.channelsOf(session),
      session,
      (bytes) => this.#writeOrHold(bytes),
      () => this.pushes.drained(),
    );
    return this.#subscriptions;
  }

  override write(bytes: Uint8Array): void {
    const subscriptions = this.#client.session.subscriber && this.subscriptions;
    if (subscriptions !== undefined) subscriptions.write(bytes);
    else if (this.#held === undefined) super.write(bytes);
    else this.#writeOrHold(bytes);
  }

  #writeOrHold(bytes: Uint8Array): void {
    if (this.#held === undefined) super.write(bytes);
    else this.#held.write(bytes, this.memory.limits.outputLimitBytes);
  }

  /** See HeldOutput.begin(). */
  gather(outlastsWaits: boolean): void {
    this.#held ??= new HeldOutput(this.#door.dispatcher.runtime, (bytes) => super.write(bytes));
    this.#held.begin(outlastsWaits);
  }

  /** Sends the gathered output, unless it may outlast the wait of a command. */
  endStep(isWaiting: boolean): void {
    this.#held?.endStep(isWaiting);
  }

  // ---- Pushes ----

  /** `isMuted` is true while the connection discards its replies. */
  push(write: (push: RespWriter) => void, isMuted: boolean): void {
    if (!this.isOpen) return;
    const { isPushing } = this;
    this.isPushing = true;
    try {
      if (this.rest === undefined && !this.#awaitsScriptWrites && !isMuted) {
        this.#door.writeLate(this.#client, write);
        return;
      }
      this.pushes.hold(this.#client.session.protocol, write);
      this.sendHeldPushes();
      this.recount();
    } catch (error) {
      this.#client.giveUp(error);
    } finally {
      this.isPushing = isPushing;
    }
  }

  pushBytes(bytes: Uint8Array): void {
    if (!this.isOpen) return;
    const changes = this.#door.dispatcher.unstoredScriptChanges;
    if (changes !== undefined && !this.#awaitsScriptWrites) void this.#holdUntilScriptEnds(changes);
    if (this.#holdsMessages()) {
      this.pushes.holdBytes(bytes.slice());
      this.recount();
    } else this.#sendPush(bytes);
  }

  #sendPush(bytes: Uint8Array): void {
    const { isPushing } = this;
    this.isPushing = true;
    this.#sharedPush = bytes;
    try {
      this.#client.sendPush(bytes);
    } finally {
      this.isPushing = isPushing;
      this.#sharedPush = undefined;
    }
  }

  /** True if pushes are queued, so that a further push causes no write. */
  get hasBacklog(): boolean {
    return this.backlog !== undefined && this.backlog.bytes !== 0;
  }

  protected override transmit(bytes: Uint8Array): void {
    const { stream } = this;
    const isShared = bytes === this.#sharedPush;
    if (this.hasBacklog) {
      this.backlog!.add(bytes, isShared);
      return;
    }
    // The replies of a backend bypass this connection, and must not get into a queued push.
    if (isShared && startsBacklog(stream, bytes) && this.#door.dispatcher.backend === undefined) {
      const { blocks, limits } = this.#door.memory;
      this.backlog ??= new PushBacklog(stream, blocks, limits);
      this.backlog.add(bytes, true);
      this.backlog.send();
    } else stream.write(bytes);
  }

  #holdsMessages(): boolean {
    return this.rest !== undefined || this.awaitsScript || this.#awaitsScriptWrites;
  }

  sendHeldPushes(): void {
    if (this.#holdsMessages()) return;
    const pushes = this.pushes.take();
    // A write can cause new pushes, which must not get between these.
    if (pushes.length > 0) this.#sendPush(joined(pushes));
  }

  /** The stream lets output pass while a script is suspended, so that BUSY errors can leave. */
  async #holdUntilScriptEnds(changes: ChangeFeed): Promise<void> {
    this.#awaitsScriptWrites = true;
    // By the next microtask, the script has either ended or been suspended.
    await Promise.resolve();
    while (changes.isHeld) await changes.released();
    this.#awaitsScriptWrites = false;
    try {
      this.sendHeldPushes();
    } catch (error) {
      this.#client.giveUp(error);
    }
  }

  override drained(): void {
    super.drained();
    this.pushes.drained();
  }

  /** Must be called when the connection has closed. */
  forget(): void {
    this.#expected.end();
    this.pushes.closed();
    this.endStep(false);
  }
}
