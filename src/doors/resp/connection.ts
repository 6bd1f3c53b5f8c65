// A RESP client connection. It buffers incomplete commands, feeds complete ones to the kernel, and
// passes the replies to its RespOutput in order.

import { nextTurn } from "../../base/next-turn.ts";
import { joined } from "../../codec/concat.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { SessionClient } from "../../engine/client.ts";
import { repliesEnd } from "../../engine/encoded-replies.ts";
import type {
  FeedOutcome,
  ForwardedRun,
  KernelDriver,
  LaterReply,
  LateWrite,
  Outcome,
  Pipeline,
} from "../../engine/kernel-driver.ts";
import { ComesAgain, lateBytes } from "../../engine/kernel-driver.ts";
import { endsWorker, isOfCelery, withLoading } from "../../engine/plain-errors.ts";
import { markRefusal } from "../../engine/refusals.ts";
import { hostOf } from "../../link/failure.ts";
import type { RelayBudget } from "../../proxy/backend-stream.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { ClientHandle } from "../../server/clients.ts";
import { setReplies } from "../../server/commands/client/reply.ts";
import { isHidden, type OwnRole } from "../../server/own-connections.ts";
import type { Pusher } from "../../server/pushes/pushes.ts";
import type { Arguments } from "../../store/arguments.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { ClientConnection } from "../client-connection.ts";
import type { Sent } from "../pace.ts";
import { refuseAbandoned } from "./abandoned-input.ts";
import { ChunkRequests } from "./chunk-requests.ts";
import { ConnectionMeter } from "./connection-meter.ts";
import type { ConnectionOwner } from "./connection-owner.ts";
import type { DeferredMessages } from "./deferred-messages.ts";
import { MessageFinder } from "./message-finder.ts";
import { MAX_AHEAD_BYTES, RespOutput } from "./output.ts";
import { PendingInput, splitParts } from "./pending-input.ts";
import { PipelineSlice } from "./pipeline-slice.ts";
import { isReadOnlyInput } from "./read-only-input.ts";
import type { ReplyGate } from "./reply-gate.ts";
import { SkippedReplies } from "./skipped-replies.ts";

/** Text encoder for the few replies that do not come from a writer. */
const TEXT = new TextEncoder();

export class RespConnection
  extends ClientConnection<ClientState>
  implements SessionClient, ClientHandle
{
  readonly kernelConnection: number;
  readonly role: OwnRole | undefined;
  readonly output: RespOutput<RespConnection>;
  readonly gate: ReplyGate | undefined;
  readonly #isHidden: boolean;
  readonly #door: ConnectionOwner<RespConnection>;
  readonly #pending: PendingInput;
  readonly #single: Uint8Array[] = [EMPTY];
  /** The size of the commands on the host whose replies are outstanding. */
  #runningBytes = 0;
  /** The size of the transaction and the state when the account last counted them. */
  #countedBytes = 0;
  /** True if the host has run a command since then. The account's tick counts the fast paths. */
  #mayHaveNewState = false;
  /** True if the running feed waits for a command of the host, and not for a fast path. */
  #waitsOnHost = false;
  /** True if that command has not begun its reply, which may therefore be a refusal. */
  #awaitsWholeReply = false;
  #isCeleryExec = false;
  /**
   * True if the client has closed its side. The connection closes once every command is answered.
   */
  #ended = false;
  /** True if the connection must close once no reply is waiting for other nodes. */
  #endsWhenReleased = false;
  /** Set in proxy mode. */
  readonly relayBudget: RelayBudget | undefined;
  /** Passes the deferred requests on to the backend. */
  #resumeRelay: (() => void) | undefined;
  /** Runs the commands that a strict database has accepted but has not answered yet, if any. */
  #nextAnswer: (() => void) | undefined;
  /** True if more input followed the last command that the host ran. */
  #hasMoreCommands = false;
  /** True while the awaited reply may stand for several commands, so that no error can replace it. */
  #awaitsSeveral = false;
  /** True while the connection waits for something other than a reply. */
  #isPausing = false;
  /** True if the awaited reply belongs to a command that is back in the input. */
  #discardsReply = false;
  /**
   * True while all replies are discarded here, so that the fast paths can run the commands after
   * CLIENT REPLY OFF. It changes only between two feeds, when no reply is outstanding.
   */
  #isMuted = false;
  /** Set until the replies have passed whose CLIENT REPLY SKIP was removed from the input. */
  #skipped: SkippedReplies | undefined;
  /** Set until the messages have been published whose requests were removed from the input. */
  #deferred: DeferredMessages | undefined;
  /** Undefined on a standalone node and in proxy mode. */
  readonly #finder: MessageFinder | undefined;
  /** The number of feeds for the input that is running. */
  #feeds = 0;
  endsFeed = false;
  commandCount = 0;
  /** True if the client can be expected to connect again, and to subscribe again, after a close. */
  canReconnect = false;
  readonly #hasPace: boolean;
  readonly #meter: ConnectionMeter;
  readonly #slice: PipelineSlice;

  /** `hasPace` is true if rate limits apply to this client. */
  constructor(
    door: ConnectionOwner<RespConnection>,
    stream: ByteStream,
    session: ClientState,
    hasPace: boolean,
    role?: OwnRole,
  ) {
    super(door, stream, session, "client");
    this.role = role;
    this.#isHidden = isHidden(role);
    this.#door = door;
    this.gate = door.gate;
    this.#hasPace = hasPace;
    this.#meter = new ConnectionMeter(door.meter, session);
    this.#pending = new PendingInput(door.inputBlocks, () => door.memory.countInput(this));
    this.output = new RespOutput(door, stream, this);
    this.#slice = new PipelineSlice(door.dispatcher, session);
    this.kernelConnection = session.kernelConnection;
    const { ring, strict, backend, clustering } = door.dispatcher;
    if (session.origin !== undefined)
      session.origin.isPlain = () => this.canReconnect && clustering.ports.hasPlainErrors(session);
    const isReplicated = (ring ?? strict) !== undefined && backend === undefined;
    this.#finder = isReplicated ? new MessageFinder(door.dispatcher, session) : undefined;
    if (backend === undefined || this.#isHidden) return;
    this.relayBudget = {
      defers: (requests, hasEarlier, goOn) => !this.#beginRelayed(requests, hasEarlier, goOn),
      answered: () => this.output.endReply(),
    };
  }

  get fastRules(): ClientState["fastRules"] {
    return this.session.fastRules;
  }

  get protocol(): 2 | 3 {
    return this.session.protocol;
  }

  get closing(): boolean {
    return this.session.closing || this.isClosed;
  }

  get pendingInputBytes(): number {
    const unrunBytes = this.#pending.bytes + (this.#deferred?.bytes ?? 0);
    return unrunBytes + this.backendInputBytes + (this.stream.heldBytes ?? 0);
  }

  override get inputMemoryBytes(): number {
    const startedBytes = this.session.transactionBytes + (this.isRunning ? this.#runningBytes : 0);
    return this.pendingInputBytes + this.#pending.spareBytes + startedBytes;
  }

  /** An open transaction waits for its client, also between two slices of its input. */
  override get awaitsInput(): boolean {
    return super.awaitsInput || (this.#isPausing && this.session.transaction !== undefined);
  }

  /** The arguments of a blocking command count as state, because it may never end. */
  override get isRunning(): boolean {
    return this.#runningBytes >= BULK_BYTES && !this.session.isBlockedOnKeys;
  }

  override get stateBytes(): number {
    const { stateBytes, isBlockedOnKeys } = this.session;
    return stateBytes + (this.isRunning || isBlockedOnKeys ? 0 : this.#runningBytes);
  }

  #countState(): void {
    this.#mayHaveNewState = false;
    const bytes = this.session.stateBytes + this.session.transactionBytes + this.#runningBytes;
    if (bytes === this.#countedBytes) return;
    this.#countedBytes = bytes;
    this.#door.memory.countInput(this);
  }

  /** Returns true if replies are waiting for other nodes. */
  #isGated(): boolean {
    return this.gate?.isGated(this.kernelConnection) === true;
  }

  /** True if the client receives push messages. */
  get isPushedTo(): boolean {
    return this.output.pushes.count !== 0;
  }

  /** The number of sources of push messages. */
  get pusherCount(): number {
    return this.output.pushes.count;
  }

  /** True if the connection is open, and has no command or reply in progress. */
  get isAtRest(): boolean {
    const isBusy = this.waiting || this.isThrottled || this.closing || this.#ended;
    return !isBusy && this.pendingInputBytes === 0 && this.unsentBytes === 0;
  }

  get awaitsReply(): boolean {
    // In a ring, the remainder of a reply may belong to commands that have not been sent yet.
    return this.isWaiting || this.output.rest !== undefined || this.#isGated();
  }

  /** True if a command has failed because this member lacks a majority. */
  get isRefused(): boolean {
    if (this.origin?.mayBeRefused !== true) return false;
    return this.origin.isRefused || (!this.isClosed && this.session.isRefusedByKernel);
  }

  forgetRefusal(): void {
    if (this.origin === undefined || this.isClosed) return;
    this.origin.isRefused = false;
    this.session.forgetKernelRefusal();
  }

  /** True if the connection will close once the received commands are answered. */
  get isFinishing(): boolean {
    return this.#ended;
  }

  mustWait(next?: number | Arguments): boolean {
    return this.output.mustWait(next);
  }

  /** Returns false if requests for the backend must wait, and then calls `goOn` later. */
  #beginRelayed(requests: Uint8Array, hasEarlier: boolean, goOn: () => void): boolean {
    const mayRun = this.output.beginReply(this.#door.replySizes.ofRelayed(requests), hasEarlier);
    if (mayRun) this.output.awaitReply();
    else {
      this.#resumeRelay = goOn;
      this.hold(0);
    }
    return mayRun;
  }

  get unsentBytes(): number {
    return this.isClosed ? 0 : this.output.unsentBytes;
  }

  get hasBacklog(): boolean {
    return this.output.hasBacklog;
  }

  protected get isEnding(): boolean {
    return this.session.closing;
  }

  /** Returns true if the next input would run only whole commands that change no data. */
  onlyReads(bytes: Uint8Array): boolean {
    if (this.waiting || this.pendingInputBytes !== 0) return false;
    const { table } = this.#door.dispatcher;
    return isReadOnlyInput(bytes, (name) => table.get(name)?.facts.flags);
  }

  /**
   * True while a large proposal waits for the Raft log, unless the input of other clients keeps the
   * log busy. Many clients with longer proposals could exceed --group-max-waiting.
   */
  #readsAhead(): boolean {
    if (!this.isWaiting || !this.isRunning || this.#waitsOnHost) return false;
    return this.#door.memory.inputBytes - this.inputMemoryBytes < NEXT_PROPOSAL.enoughBytes;
  }

  protected take(bytes: Uint8Array): void {
    const pending = this.#pending;
    this.#slice.begin();
    if (this.#deferred !== undefined) this.#deferred.laterBytes += bytes.length;
    const pendingBytes = pending.bytes;
    if (!this.waiting && this.output.isFull) this.hold(pendingBytes);
    if (!this.waiting && pending.isWholeWith(bytes)) {
      const total = pendingBytes + bytes.length;
      this.#single[0] = bytes;
      if (pendingBytes === 0) this.#run(this.#single, total);
      else pending.takeWith(bytes, (parts) => this.#run(parts, total));
      this.#single[0] = EMPTY;
      return;
    }
    if (this.#readsAhead()) {
      pending.push(bytes, NEXT_PROPOSAL.blockBytes);
      this.pauseWhileWaiting(pending.bytes, NEXT_PROPOSAL.enoughBytes);
      return;
    }
    pending.push(bytes);
    if (this.waiting) {
      this.pauseWhileWaiting(pending.bytes);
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
    this.#meter.closed(this.isWaiting);
    if (this.isWaiting) this.#door.replySizes.waitingClients--;
    this.#pending.take();
    this.session.watched.clear();
    const { rest } = this.output;
    if (this.#deferred === undefined || !this.waiting) rest?.abandon();
    else if (rest !== undefined && !this.isWaiting) this.#drain(rest.next());
    this.output.forget();
  }

  /** Publishes the messages after the commands that a closing connection has started. */
  #drain(reply: LateWrite | LaterReply): void {
    this.#deferred!.drain(reply).catch((error: unknown) => this.giveUp(error));
  }

  push(write: (push: RespWriter) => void): void {
    this.output.push(write, this.#isMuted);
  }

  pushBytes(bytes: Uint8Array): void {
    this.output.pushBytes(bytes);
  }

  sendPush(bytes: Uint8Array): void {
    if (this.#isMuted) this.write(bytes);
    else this.send(bytes);
  }

  addPusher(pusher: Pusher): () => void {
    return this.output.pushes.add(pusher);
  }

  addQueue(size: () => number): () => void {
    return this.output.pushes.addQueue(size);
  }

  execute(args: Arguments, reply: RespWriter): Outcome {
    const { driver, dispatcher } = this.#door;
    const isInTransaction = dispatcher.isInTransaction === true;
    const turn =
      this.#slice.admit(isInTransaction) ??
      this.#door.untilServed(this.#isHidden) ??
      this.#untilGateOpens(args, isInTransaction) ??
      this.output.subscriptions?.before(args, this.inputBytes, driver.bytesAfterCommand);
    if (turn !== undefined) return new ComesAgain(turn);
    const before = reply.length;
    const { bytesAfterCommand } = driver;
    this.session.isPipelined = this.#hasMoreCommands || bytesAfterCommand !== 0;
    this.#hasMoreCommands = bytesAfterCommand !== 0;
    const mayRunScript = this.session.subscriber !== undefined && RUNS_SCRIPT.test(args.word(0));
    const { transaction } = this.session;
    const mayCommit =
      args.length === 1 && transaction !== undefined && transaction.names.length > 0;
    if (!isInTransaction)
      this.#isCeleryExec = mayCommit && isOfCelery(transaction.encoded(0).request);
    const outcome = dispatcher.execute(this.session, args, reply);
    if (!(outcome instanceof ComesAgain)) this.commandCount++;
    this.#meter.ranOnHost(bytesAfterCommand, reply.length - before);
    this.#finder?.ranOnHost();
    if (mayRunScript && outcome instanceof Promise) this.output.awaitsScript = true;
    this.#waitsOnHost = outcome !== undefined;
    this.#mayHaveNewState = true;
    if (outcome instanceof Promise) this.#runningBytes += args.totalBytes;
    if (isInTransaction) return outcome;
    if (outcome !== undefined) this.#awaitsWholeReply = !hasBegunReply(reply, before);
    else this.#finishError(reply, before);
    if (this.#isMuted && reply.length > before) {
      // The dispatcher leaves only what the client must get, such as the reply to CLIENT REPLY ON.
      this.write(reply.view().subarray(before));
      reply.truncate(before);
    }
    if (bytesAfterCommand !== 0) this.#planRest(outcome === undefined, bytesAfterCommand);
    return outcome;
  }

  /** Records a refusal that begins at `at`, and adapts it to a plain client. */
  #finishError(reply: RespWriter, at: number): void {
    const { origin } = this;
    if (origin?.mayBeRefused) markRefusal(origin, reply.view(), at);
    if (origin === undefined || !reply.hasErrorAt(at)) return;
    const error = reply.view().subarray(at);
    if (endsWorker(origin, error) && this.#isOfWorker) {
      reply.truncate(at);
      this.kill(false);
      return;
    }
    const adapted = withLoading(origin, error);
    if (adapted === error) return;
    reply.truncate(at);
    reply.raw(adapted);
  }

  /** True if the last command on the host is a blocking command, or an EXEC of Celery. */
  get #isOfWorker(): boolean {
    const row = this.#door.dispatcher.table.get(this.session.lastCommand);
    return this.#isCeleryExec || row?.facts.flags.includes("blocking") === true;
  }

  /**
   * Returns a promise if a command must wait until the replicas have acknowledged the client's earlier
   * commands. PUBLISH waits so that its message cannot overtake a write. After CLIENT REPLY OFF, every
   * command on the host waits, because it may turn replies on while earlier replies are still pending.
   */
  #untilGateOpens(args: Arguments, isInTransaction: boolean): Promise<void> | undefined {
    if (this.gate === undefined) return undefined;
    const waits = this.#isMuted || (!isInTransaction && args.word(0).endsWith("publish"));
    if (!waits || !this.#isGated()) return undefined;
    return this.gate!.settled(this.kernelConnection);
  }

  /** Decides how the input after a command on the host runs, and whether output is held for it. */
  #planRest(isAnswered: boolean, restBytes: number): void {
    const { session } = this;
    const { ring, strict, backend } = this.#door.dispatcher;
    // WATCH has a connection to itself, so holding replies delays no other caller of the client.
    const isWatch =
      session.lastCommand === "watch" && (ring ?? strict) !== undefined && backend === undefined;
    if (!isWatch && !this.#isMuted && session.replies === "on") return;
    const mayEnd = restBytes <= MAX_REFED_BYTES || this.#feeds < MAX_LONG_FEEDS;
    const changesMuting = this.#isMuted !== this.#shouldMute();
    const allowsFastPath = changesMuting || this.#maySkip || (isWatch && session.isPlainAndStrict);
    const mustEnd = changesMuting && this.#isMuted;
    this.endsFeed = isAnswered && (mustEnd || (mayEnd && allowsFastPath));
    if (isWatch || this.endsFeed) this.output.gather(isWatch);
  }

  /** The fast paths append a client's invalidations to its replies, and a proxy has its own path. */
  #shouldMute(): boolean {
    const { replies, tracker } = this.session;
    if (replies !== "off" || tracker !== undefined) return false;
    return this.#isMuted || (this.#door.dispatcher.backend === undefined && !this.#isGated());
  }

  #updateMuting(): void {
    if (this.#isMuted === this.#shouldMute()) return;
    this.#isMuted = !this.#isMuted;
    this.session.setHostOnly("replies", !this.#isMuted && this.session.replies !== "on");
  }

  /** True if SkippedReplies may discard the next reply. MONITOR must see every command. */
  get #maySkip(): boolean {
    if (this.session.replies !== "skip-next") return false;
    const { backend, monitors } = this.#door.dispatcher;
    const isShown = !monitors.isActive || this.session.observer !== undefined;
    return backend === undefined && isShown && !this.#isGated();
  }

  /** Returns the input without its requests CLIENT REPLY SKIP, if it starts with a skipped command. */
  #withoutSkips(parts: readonly Uint8Array[]): Uint8Array | undefined {
    if (!this.#maySkip || this.#skipped !== undefined) return undefined;
    const { table, statistics } = this.#door.dispatcher;
    const isPlain = (name: string) => name === "publish" || table.get(name)?.keyspace !== undefined;
    const skipped = SkippedReplies.of(joined(parts), isPlain);
    if (skipped === undefined) return undefined;
    this.#skipped = skipped;
    this.session.observer?.showAhead(skipped.source, skipped.remaining);
    setReplies(this.session, "on");
    table.get("client|reply")!.counters.calls.total += skipped.removed;
    statistics.hostCommands.total += skipped.removed;
    this.commandCount += skipped.removed;
    return skipped.input;
  }

  /** Returns the input without the messages of its first section, if they can be deferred. */
  #withoutMessages(
    finder: MessageFinder,
    parts: readonly Uint8Array[],
    total: number,
  ): Uint8Array[] | undefined {
    if ((this.#deferred ?? this.#skipped) !== undefined) return undefined;
    // The replies in the gate would be mistaken for those of the section.
    const deferred = this.#isGated() ? undefined : finder.find(parts, total);
    if (deferred === undefined) return undefined;
    const { commands, count, bytes, laterBytes } = deferred;
    this.#deferred = deferred;
    this.commandCount += count;
    this.#door.memory.countInput(this);
    this.#hasMoreCommands = true;
    if (this.#hasPace && this.#door.pace.isLimited) this.#spend({ commands: count, bytes });
    return [commands, ...splitParts(parts, total - laterBytes)[1]];
  }

  #endDeferring(): void {
    this.#deferred = undefined;
    this.#door.memory.countInput(this);
  }

  countCommands(commands: number, last: string): void {
    this.commandCount += commands;
    this.session.lastCommand = last;
  }

  ranInKernel(commands: number, last: number): void {
    this.countCommands(commands, this.#door.dispatcher.statistics.kernelNames[last]!);
  }

  giveBack(driver: KernelDriver): boolean {
    const { shortcuts } = this.#door.dispatcher;
    return shortcuts !== undefined && !this.#slice.isUsedUp && shortcuts.giveBack(this, driver);
  }

  forward(run: ForwardedRun): LaterReply {
    const { ring, tracking } = this.#door.dispatcher;
    this.#awaitsSeveral = true;
    run.origin = this.origin;
    return ring!.forward(this, run, tracking);
  }

  openPipeline(args: Arguments): Pipeline | undefined {
    const pipeline = this.#door.dispatcher.ring?.openPipeline(this.session, args);
    this.#awaitsSeveral = pipeline !== undefined;
    return pipeline;
  }

  beforeReplies(): void {
    this.#meter.ranAll();
    this.stream.beforeReplies?.();
  }

  send(bytes: Uint8Array): void {
    const isGated = this.#isGated();
    this.#meter.sending(isGated ? 0 : bytes.length);
    this.session.observer?.sending(bytes);
    if (this.#isMuted) return;
    if (!isGated) this.write(bytes);
    else if (this.output.isOpen) this.gate!.append(this.kernelConnection, bytes);
  }

  protected override write(output: Uint8Array): void {
    let bytes = output;
    if (this.#deferred !== undefined) {
      bytes = this.#deferred.pass(output);
      if (this.#deferred.isDone) this.#endDeferring();
    }
    if (this.#skipped !== undefined) {
      bytes = this.#skipped.filter(output);
      if (this.#skipped.isDone) this.#skipped = undefined;
      if (bytes.length === 0) return;
    }
    super.write(bytes);
  }

  /** Sends replies that were waiting for other nodes. */
  release(bytes: Uint8Array): void {
    this.#meter.releasing(bytes.length);
    if (!this.#isMuted) this.write(bytes);
  }

  /** Called when no reply is waiting for other nodes any longer. */
  released(): void {
    this.#meter.released();
    this.output.pushes.drained();
    if (!this.isWaiting) this.output.endReply();
    if (this.waiting && !this.isWaiting) this.#door.memory.resumeSoon();
    if (this.#endsWhenReleased && !this.isClosed) this.output.end();
  }

  /** Counts input that bypasses this connection on its way to the backend. */
  override countRelayedInput(bytes: number): void {
    super.countRelayedInput(bytes);
    if (this.#hasPace && this.#door.pace.isLimited) this.#spend({ commands: 0, bytes });
    this.session.lastCommandAt = this.lastInputAt;
  }

  /**
   * Answers the received commands, then closes. A blocking command gets no reply, so that the
   * client can retry it on another node.
   */
  finish(): void {
    this.#ended = true;
    const isFree = this.waiting ? this.#door.giveUpWait(this) : !this.isHeldByProxy;
    if (isFree) this.kill(true);
    else if (!this.waiting) this.unblockBackend();
  }

  /**
   * During a shutdown, asks the backend to end the client's blocking command. Returns true if a
   * reply will follow. It may carry an element that the backend has just popped.
   */
  unblockBackend(): boolean {
    return this.isStopping && !this.isHalted && this.#door.releaseWait(this);
  }

  /** Starts no more buffered commands, because the connection is moving to another node. */
  suspend(): void {
    this.isHalted = true;
  }

  /**
   * After suspend(), cancels a blocking command without a reply, and puts `request` in its place in
   * the input. Does nothing while the command may be popping an element.
   */
  requeueBlocked(request: Uint8Array): void {
    if (!this.#door.giveUpWait(this)) return;
    this.#discardsReply = true;
    this.#pending.begin(request);
  }

  /** Removes and returns the input that has not run. */
  takeInput(): Uint8Array {
    this.#pending.forgetProgress();
    const input = this.#pending.unread();
    this.#pending.take();
    const removed = this.#skipped ?? this.#deferred;
    this.#skipped = undefined;
    this.#endDeferring();
    return joined([removed?.restore(input) ?? input, ...(this.origin?.takeHeld() ?? [])]);
  }

  /** Closes the connection, either after sending the pending replies or immediately. */
  kill(afterReplies: boolean): void {
    if (this.isClosed) return;
    this.session.closing = true;
    this.output.endStep(false);
    if (afterReplies) this.#endAfterReplies();
    else this.stream.destroy();
  }

  /** Closes the connection once the pending replies are sent. */
  #endAfterReplies(): void {
    this.output.subscriptions?.flush();
    if (this.origin?.isGone && !this.session.closing)
      refuseAbandoned([this.takeInput()], (replies) => this.send(replies));
    this.output.endStep(false);
    if (this.#isGated()) this.#endsWhenReleased = true;
    else this.output.end(this.closeGraceMs);
  }

  /** Runs the buffered input, after an asynchronous reply or at the end of a client pause. */
  #runPending(): void {
    const { bytes } = this.#pending;
    if (bytes === 0 || this.isHalted) return;
    const checked = this.origin?.untilChecked();
    if (checked !== undefined) this.#pauseUntil(checked);
    if (checked !== undefined || this.origin?.isGone) return;
    this.#door.updateClock();
    this.#pending.take((parts) => this.#run(parts, bytes));
  }

  #run(input: readonly Uint8Array[], inputBytes: number): void {
    let parts = input;
    let total = inputBytes;
    for (this.#feeds = 1; ; this.#feeds++) {
      const shortened = this.session.replies === "on" ? undefined : this.#withoutSkips(parts);
      if (shortened !== undefined) {
        parts = [shortened];
        total = shortened.length;
      }
      const withoutMessages = this.#finder?.isSearching
        ? this.#withoutMessages(this.#finder, parts, total)
        : undefined;
      if (withoutMessages !== undefined) {
        parts = withoutMessages;
        total -= this.#deferred!.bytes;
      }
      const consumed =
        this.#deferred === undefined
          ? this.#runFeed(parts, total)
          : this.#runSection(this.#deferred, parts, total);
      if (consumed === undefined) break;
      parts = [joined(parts).subarray(consumed)];
      total -= consumed;
    }
    this.output.endStep(this.isWaiting);
  }

  /** Like #runFeed(), but the input after the section waits until the messages are published. */
  #runSection(
    deferred: DeferredMessages,
    parts: readonly Uint8Array[],
    total: number,
  ): number | undefined {
    const { laterBytes } = deferred;
    const end = total - laterBytes;
    const [section, later] = splitParts(parts, end);
    // A message at the start of the section waits for nothing.
    if (deferred.isDue) this.write(EMPTY);
    if (end !== 0 && !this.closing) this.#runFeed(section, end);
    if (this.closing) return undefined;
    if (!this.waiting) {
      if (!deferred.isDone) this.#pauseUntil(this.#untilReleased(deferred));
      else if (laterBytes >= BULK_BYTES) this.#pauseUntil(nextTurn(this.#door.dispatcher.runtime));
      else return laterBytes === 0 ? undefined : end;
    }
    for (const part of later) this.#pending.push(part);
    this.pauseWhileWaiting(this.#pending.bytes);
    return undefined;
  }

  /** Waits for the gate, which discards the replies if the client disconnects. */
  async #untilReleased(deferred: DeferredMessages): Promise<void> {
    await this.gate!.settled(this.kernelConnection);
    deferred.flush();
    this.#endDeferring();
  }

  #pauseUntil(end: Promise<void>): void {
    this.#isPausing = true;
    this.#waitFor(end.then(() => () => {}));
  }

  /** Feeds the input once. Returns the bytes consumed if the caller must feed the rest. */
  #runFeed(parts: readonly Uint8Array[], total: number): number | undefined {
    const door = this.#door;
    const { output } = this;
    const { subscriber } = this.session;
    if (subscriber !== undefined) {
      // As in Redis, messages that were published earlier precede the replies to these commands.
      door.dispatcher.channels.sendBuffered(subscriber);
      if (this.isClosed) return undefined;
    }
    const isPaced = this.#hasPace && door.pace.isLimited;
    const before = isPaced ? door.commandCount : 0;
    const startMs = total < BULK_BYTES ? undefined : door.dispatcher.runtime.monotonic();
    let outcome: FeedOutcome;
    this.endsFeed = this.#waitsOnHost = this.#awaitsWholeReply = false;
    this.#meter.beforeFeed(parts, total, this.#isGated());
    try {
      outcome = this.#isHidden
        ? door.withoutReplyLimit(() => this.#feed(parts, total))
        : this.#feed(parts, total);
    } catch (error) {
      this.#meter.feedFailed();
      this.#refuseForMemory(error);
      return undefined;
    }
    this.#meter.afterFeed(outcome, this.isWaiting, !this.isClosed && this.#isGated());
    if (isPaced) this.#spend({ commands: door.commandCount - before, bytes: outcome.consumed });
    if (this.isClosed) return undefined;
    if (outcome.broken) this.explain("noRequest");
    if (outcome.broken || this.session.closing) {
      this.session.closing = true;
      this.#endAfterReplies();
      return undefined;
    }
    const { later, stopped, again } = outcome;
    if (outcome.consumed >= BULK_BYTES) this.#countProposed(outcome);
    if (this.#mayHaveNewState || this.#countedBytes !== 0) this.#countState();
    if (output.isForeseen) {
      if (later !== undefined || this.awaitsReply) output.awaitReply();
      else output.endReply();
    }
    // A subscriber with RESP3 can run scripts on the fast paths, which bypass execute().
    if (this.session.subscriber?.isActive && (later || this.isWaiting) && !this.#waitsOnHost) {
      this.output.awaitsScript ||= hasScript(new ChunkRequests(parts, outcome.consumed));
    }
    const mayMute = this.session.replies === "off" && later === undefined && !this.isWaiting;
    if (this.#isMuted || mayMute) this.#updateMuting();
    if (this.endsFeed && later === undefined && outcome.consumed !== total) return outcome.consumed;
    if (outcome.consumed !== total) this.#keep(parts, total, outcome);
    if (again !== undefined) this.#pending.begin(again);
    this.#isPausing = again !== undefined;
    if (later !== undefined) this.#waitFor(later);
    if (stopped) this.hold(this.#pending.bytes);
    if (startMs === undefined || this.waiting || this.closing) return undefined;
    const nextSlice = this.#slice.after(startMs);
    if (nextSlice !== undefined) this.#pauseUntil(nextSlice);
    return undefined;
  }

  /** Counts the commands of a feed while they wait for the Raft log. They have bypassed execute(). */
  #countProposed({ consumed, later }: FeedOutcome): void {
    const isWaiting = later !== undefined || this.isWaiting;
    if (!isWaiting || this.#waitsOnHost || this.#door.dispatcher.strict === undefined) return;
    this.#runningBytes = consumed;
    this.#mayHaveNewState = true;
  }

  #feed(parts: readonly Uint8Array[], total: number): FeedOutcome {
    if (!this.#isHidden) {
      const forecast = this.#door.replySizes.forecast(this.session, parts, total);
      if (!this.output.beginReply(forecast, forecast !== undefined && this.#isGated()))
        return DEFERRED;
    }
    if (total >= BULK_BYTES) return this.#feedBulk(parts, total);
    return this.#door.driver.feed(this, parts, total);
  }

  /** Runs a large input. If it changes indexed keys, reading pauses until they are indexed. */
  #feedBulk(parts: readonly Uint8Array[], total: number): FeedOutcome {
    const { driver, dispatcher } = this.#door;
    const { store } = dispatcher;
    // A small store indexes all writes in the next slice anyway.
    if (store.search === undefined || store.isSmall) return driver.feed(this, parts, total);
    const dirtyBytes = store.types.dirtyLength();
    const outcome = driver.feed(this, parts, total);
    if (store.types.dirtyLength() > dirtyBytes) {
      this.setPausedByIndexing(true);
      void store.search.indexes.caughtUp().then(() => this.setPausedByIndexing(false));
    }
    return outcome;
  }

  #spend(sent: Sent): void {
    this.#door.pace.spend(this.#clientName, sent);
    if (!this.isThrottled) this.keepPace();
  }

  /** Pauses reading while the client is over its rate limit, counting all of its connections. */
  keepPace(): void {
    if (!this.#hasPace || this.isClosed) return;
    const { pace } = this.#door;
    const mustWait = pace.isLimited && pace.mustWait(this.#clientName);
    if (mustWait && !this.isThrottled) {
      pace.note(this.#clientName);
      this.#door.noteThrottled(this);
    }
    this.setThrottled(mustWait);
  }

  /** The client's identity for rate limiting: the subject of its ticket, or else its host. */
  get #clientName(): string {
    const { ticket, facts } = this.session;
    return ticket?.subject === undefined ? hostOf(facts.remoteAddress) : `"${ticket.subject}"`;
  }

  /** Buffers the input that has not been run. */
  #keep(parts: readonly Uint8Array[], total: number, outcome: FeedOutcome): void {
    const left = total - outcome.consumed;
    // The size limit applies to a single command. Input after a waiting command may hold many
    // commands.
    const isOne = outcome.later === undefined && !outcome.stopped && !this.isWaiting;
    if (
      isOne &&
      left + outcome.wanted > (this.session.maxRequestBytes ?? this.#door.maxRequestBytes)
    ) {
      this.#refuseTooLong();
      return;
    }
    this.#pending.keep(parts, outcome.consumed, left, isOne ? outcome.wanted : 0);
    if (!isOne) return;
    this.#pending.neededBytes = left + outcome.wanted;
    this.#pending.scannedBytes = this.#door.readBytes(this.kernelConnection);
  }

  /**
   * Lets the kernel continue scanning a long command, without copying the part already scanned.
   * Returns true if the command may be complete.
   */
  #scanIsWhole(): boolean {
    const pending = this.#pending;
    let wanted: number;
    try {
      wanted = this.#door.driver.scan(this, pending.unscanned());
    } catch (error) {
      this.#refuseForMemory(error);
      return false;
    }
    pending.scannedBytes = wanted === 0 ? 0 : this.#door.readBytes(this.kernelConnection);
    if (wanted === 0) return true;
    pending.neededBytes = pending.bytes + wanted;
    if (pending.neededBytes > (this.session.maxRequestBytes ?? this.#door.maxRequestBytes)) {
      this.#refuseTooLong();
    }
    return false;
  }

  #setWaiting(isWaiting: boolean): void {
    if (isWaiting === this.isWaiting) return;
    this.isWaiting = isWaiting;
    if (!this.isClosed) this.#door.replySizes.waitingClients += isWaiting ? 1 : -1;
  }

  #waitFor(later: LaterReply): void {
    this.#setWaiting(true);
    later
      .catch((error: unknown): LateWrite => {
        if (this.output.rest !== undefined || this.#awaitsSeveral) throw error;
        return (reply) => reply.error(`ERR internal error: ${String(error)}`);
      })
      .then((write) => this.#replyLate(write))
      .catch((error: unknown) => this.giveUp(error));
  }

  awaitAnswer(): void {
    this.#setWaiting(true);
  }

  answerInPart(part: LaterReply, next?: () => void): void {
    this.#nextAnswer = next;
    this.#waitFor(part);
  }

  answer(replies: Uint8Array): void {
    if (replies.length > MAX_AHEAD_BYTES) {
      const pool = this.#door.dispatcher.runtime.buffers;
      const copy = pool?.passOn(pool.copy(replies)) ?? replies.slice();
      this.#waitFor(Promise.resolve(lateBytes(copy, pool)));
      return;
    }
    this.#setWaiting(false);
    if (this.isClosed) {
      this.#deferred?.pass(replies);
      return;
    }
    this.session.awaited?.replied(replies.length);
    try {
      this.send(replies);
      this.output.endReply();
      this.#isAnswered();
    } catch (error) {
      this.giveUp(error);
    }
  }

  protected resume(): void {
    const { rest } = this.output;
    if (rest !== undefined) {
      // The next part of a reply is requested once the client has read most of the earlier parts.
      if (this.mustWait()) this.hold(this.#pending.bytes);
      else {
        this.session.awaited?.resume();
        this.#waitFor(rest.next());
      }
      return;
    }
    const resumeRelay = this.#resumeRelay;
    if (resumeRelay !== undefined) {
      this.#resumeRelay = undefined;
      resumeRelay();
      return;
    }
    const next = this.#nextAnswer;
    if (next === undefined) this.#runPending();
    else if (this.mustWait()) this.hold(this.#pending.bytes);
    else {
      this.#nextAnswer = undefined;
      this.awaitAnswer();
      next();
    }
    if (this.#readsAhead()) this.pauseWhileWaiting(this.#pending.bytes, NEXT_PROPOSAL.enoughBytes);
    if (this.waiting) return;
    this.resumeReading();
    if (this.#ended) this.#endAfterReplies();
  }

  #replyLate(write: LateWrite): void {
    this.#setWaiting(false);
    if (this.isClosed && this.#deferred !== undefined) this.#drain(write);
    else if (this.closing) write.rest?.abandon();
    if (this.isClosed) return;
    const before = this.output.replyBytes;
    this.#door.writeLate(this, (reply) => {
      if (!this.#discardsReply) write(reply);
      if (this.#awaitsWholeReply) this.#finishError(reply, 0);
      this.#awaitsWholeReply = false;
      this.session.awaited?.replied(reply.length);
    });
    if (write.unrun !== undefined) this.#feedAgain(write.unrun());
    this.output.wrotePart(this.session.closing ? undefined : write.rest, before);
    if (this.output.rest === undefined) this.#isAnswered();
    else this.resume();
  }

  /** Returns requests that did not run to the input. They will be counted again. */
  #feedAgain(requests: Uint8Array): void {
    this.commandCount -= new ChunkRequests([requests], requests.length).list().length;
    this.#pending.begin(requests);
  }

  /** Continues after an asynchronous reply has been sent completely. */
  #isAnswered(): void {
    this.#awaitsSeveral = false;
    this.#runningBytes = 0;
    if (this.#countedBytes !== 0) this.#countState();
    if (!this.#isPausing) this.origin?.noteAnswer();
    this.#isPausing = false;
    if (this.#nextAnswer === undefined) this.output.awaitsScript = false;
    this.#meter.answered();
    this.output.sendHeldPushes();
    if (this.session.closing) {
      this.#endAfterReplies();
      return;
    }
    this.#updateMuting();
    this.#pending.forgetProgress();
    this.resume();
    this.output.endStep(this.isWaiting);
  }

  /** Refuses input that does not fit into linear memory. Rethrows any other error. */
  #refuseForMemory(error: unknown): void {
    if (!(error instanceof OutOfMemory)) throw error;
    this.#refuse("-OOM the command is longer than memory can hold now; nothing of it was run\r\n");
  }

  #refuseTooLong(): void {
    this.exceededLimit = "input";
    this.#refuse("-ERR Protocol error: the command is longer than the limit of a request\r\n");
  }

  #refuse(reply: string): void {
    this.#endDeferring();
    this.send(TEXT.encode(reply));
    this.explain("noRequest");
    this.session.closing = true;
    this.#endAfterReplies();
  }
}

const EMPTY = new Uint8Array(0);
/** The outcome for input that waits for the budget. */
const DEFERRED: Readonly<FeedOutcome> = {
  consumed: 0,
  wanted: 0,
  later: undefined,
  stopped: true,
  again: undefined,
  broken: false,
};
const RUNS_SCRIPT = /^(?:eval|exec|fcall)/;
const hasScript = (input: ChunkRequests): boolean =>
  input.list().some((request) => RUNS_SCRIPT.test(input.nameOf(request)));
/** Returns true if a command has written more after `start` than the invalidations that precede it. */
function hasBegunReply(reply: RespWriter, start: number): boolean {
  if (reply.length === start) return false;
  const bytes = reply.view();
  let at = start;
  while (at >= 0 && bytes[at] === PUSH) at = repliesEnd(bytes, at, 1 + PUSH_ITEMS);
  return at !== bytes.length;
}
const PUSH = 62;
/** An invalidation has its name and its keys. */
const PUSH_ITEMS = 2;
/**
 * Every feed copies its input. So input above this size is fed again only a few times for the sake
 * of a fast path.
 */
const MAX_REFED_BYTES = 256 * 1024;
const MAX_LONG_FEEDS = 16;
/** Input of at least this size counts as a bulk load. */
const BULK_BYTES = 16 * 1024;
/**
 * The input that is read while a large proposal waits for the Raft log, and the size of its buffer,
 * which also holds the last chunk. A client has one proposal in flight, and each costs a round trip.
 */
const NEXT_PROPOSAL = { enoughBytes: 512 * 1024, blockBytes: 768 * 1024 } as const;
