// The node's one account of the memory that it holds for clients, on all ports. Above the budget,
// it pauses long commands, delays large replies, refuses more state, and disconnects stalled clients.

import { inNextTurn } from "../base/next-turn.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import type { ClientBudget } from "../server/clients.ts";
import { isHidden, type OwnRole } from "../server/own-connections.ts";
import { type ClientOutput, MANY_REPLY_BYTES } from "./client-output.ts";
import { SharedBlocks } from "./shared-blocks.ts";
import { largestFirst } from "./stalled-clients.ts";

export interface MemoryLimits {
  /** Maximum total bytes that are held for all clients. */
  readonly inFlightBudgetBytes: number;
  /** Maximum bytes of unsent replies per client. Beyond it, the client's commands are suspended. */
  readonly outputLimitBytes: number;
  /** How long a client may make no progress while a limit is exceeded, in ms. */
  readonly stalledRequestMs: number;
}

/** The parts of a connection that the account uses. */
export interface Holder {
  /** After CLIENT NO-EVICT, a client may be paused, but is not disconnected for the budget. */
  readonly session: { readonly noEvict: boolean };
  readonly role?: OwnRole | undefined;
  readonly output: ClientOutput;
  /** The total number of bytes received. */
  readonly inputBytes: number;
  /** The memory of the commands that have not ended, including those of an open transaction. */
  readonly inputMemoryBytes: number;
  /** True if those commands wait for the client, and not for the node. */
  readonly awaitsInput: boolean;
  /** True if those commands have started, and will end without the client. */
  readonly isRunning: boolean;
  /** The memory that commands have left on the connection. */
  readonly stateBytes: number;
  setPaused(paused: boolean): void;
  /** Resumes the commands that were suspended by hold(). */
  goOn(): void;
  /** Disconnects the client for its unread output. By default, its own output limit is the reason. */
  cutOff(exceeded?: string, limit?: "budget"): void;
  /** Disconnects the client because of the budget. */
  evict(heldBytes: number): void;
}

/** The memory accounted to one client, in bytes. `output` includes `replies`. */
interface Entry {
  readonly client: Holder;
  input: number;
  state: number;
  output: number;
  replies: number;
  /** The client's counters when it was last counted. */
  inputBytes: number;
  writes: number;
  /** The time for which the node has waited in vain for the rest of `input`. */
  silentMs: number;
  isPaused: boolean;
}

/**
 * Input, replies and pushes can each use this share of the budget, whatever the others use. So
 * unread messages delay no publisher and no reply, and unread replies disconnect no subscriber.
 */
const ASSURED_SHARE = 1 / 16;
/** State is assured of more, because it can only be refused. */
const STATE_SHARE = 1 / 2;
/**
 * Above the budget, each client may still have this part of an equal share of the budget as input.
 * All of that comes on top of the budget.
 */
const LIGHT = { share: 1 / 4, minBytes: 128 * 1024, maxBytes: 1024 * 1024 } as const;
/** Replies of an unforeseen size may take this multiple of the budget. */
const MAX_OVERDRAFT = 1.25;
/** The most large replies in one turn. Copying this much delays the other clients by about 10 ms. */
const MAX_TURN_BYTES = 8 * 1024 * 1024;
/** A longer time between two ticks is a pause of this process, and not of its clients. */
const MAX_TICK_MS = 150;
/** The time between two searches for stalled clients that find none to disconnect. */
const SEARCH_MS = 500;

export class ClientMemory implements ClientBudget {
  readonly limits: MemoryLimits;
  readonly blocks: SharedBlocks;
  /** The total size of the unread and expected replies of the clients that have many. */
  replyBytes = 0;
  /** The total size of the input. */
  inputBytes = 0;
  readonly #node: RingletNode;
  readonly #entries = new Map<Holder, Entry>();
  /** The clients that are suspended until their next reply may be produced. */
  readonly #held = new Set<Holder>();
  readonly #measureSharedState: () => number;
  /** The state that belongs to no single connection, as of the last measurement. */
  #sharedStateBytes = 0;
  #stateBytes = 0;
  #outputBytes = 0;
  #bodies = 0;
  /** The size of the large replies that other servers are producing, or that wait to be encoded. */
  #expectedBytes = 0;
  /** The size of the large replies since the event loop last served other clients. */
  #turnBytes = 0;
  #isResuming = false;
  #isPausing = false;
  #hasSlowReaders = false;
  #nextSearchMs = 0;

  constructor(node: RingletNode, limits: MemoryLimits, measureSharedState: () => number) {
    this.#node = node;
    this.limits = limits;
    this.#measureSharedState = measureSharedState;
    this.blocks = new SharedBlocks(node.runtime.buffers);
    node.onTick(
      () => this.#tick(),
      () => (this.#needsTicks ? 0 : Number.POSITIVE_INFINITY),
    );
  }

  /** The total of the account. A push that several clients share counts once. */
  get bytes(): number {
    return this.inputBytes + this.#stateBytes + this.#outputBytes + this.blocks.bytes;
  }

  measure(): ReturnType<ClientBudget["measure"]> {
    for (const entry of this.#entries.values()) this.#count(entry);
    this.#countSharedState();
    const output = this.#outputBytes + this.blocks.bytes;
    return { input: this.inputBytes, output, state: this.#stateBytes };
  }

  /** True if the budget is exceeded, and unread replies are a cause of that. */
  get delaysReplies(): boolean {
    return this.replyBytes !== 0 && this.#isCause(this.replyBytes);
  }

  /** Also keeps a burst of large replies from delaying small ones, here and on the links. */
  get delaysLargeReplies(): boolean {
    if (this.delaysReplies || this.#turnBytes > MAX_TURN_BYTES) return true;
    const assuredBytes = this.limits.inFlightBudgetBytes * ASSURED_SHARE;
    return this.#expectedBytes > Math.min(MAX_TURN_BYTES, assuredBytes);
  }

  /** True if a connection may keep a large buffer for its next replies. */
  get hasSpareMemory(): boolean {
    return this.#stateBytes <= this.limits.inFlightBudgetBytes * ASSURED_SHARE;
  }

  /** True if input may be read ahead although nothing needs it yet. */
  get isHalfEmpty(): boolean {
    return this.bytes < this.limits.inFlightBudgetBytes / 2;
  }

  admitsState(bytes: number): boolean {
    this.#countSharedState();
    const budget = this.limits.inFlightBudgetBytes;
    const fits = this.bytes + bytes <= budget || this.#stateBytes + bytes <= budget * STATE_SHARE;
    // A single request may be larger than the budget.
    return fits || this.#stateBytes <= budget * ASSURED_SHARE;
  }

  /** Returns true if a request body that has `bytes` in the account may grow. */
  admitsBody(bytes: number): boolean {
    return bytes <= this.#lightBytes || !this.#isCause(this.inputBytes - bytes);
  }

  /** Records a new size of the input of an HTTP client that no connection counts. */
  countBody(beforeBytes: number, bytes: number): void {
    this.inputBytes += bytes - beforeBytes;
    this.#bodies += Math.sign(bytes) - Math.sign(beforeBytes);
  }

  add(client: Holder): void {
    const zeros = { input: 0, state: 0, output: 0, replies: 0, inputBytes: 0, writes: 0 };
    this.#entries.set(client, { client, ...zeros, silentMs: 0, isPaused: false });
  }

  remove(client: Holder): void {
    const entry = this.#entries.get(client);
    if (entry === undefined) return;
    this.#entries.delete(client);
    this.#held.delete(client);
    this.inputBytes -= entry.input;
    this.#stateBytes -= entry.state;
    this.#outputBytes -= entry.output;
    this.replyBytes -= entry.replies;
    if (this.#isPausing || this.#held.size !== 0) this.resumeSoon();
  }

  /** Must be called after a client's input or state has changed. */
  countInput(client: Holder): void {
    const entry = this.#entries.get(client);
    if (entry === undefined) return;
    const before = entry.input;
    this.#countInput(entry);
    if (!this.#isPausing && !this.#isCause(this.inputBytes)) return;
    if (Math.max(entry.input, before) <= this.#lightBytes) return;
    if (entry.input < before) this.resumeSoon();
    else this.#pauseLargeClients();
  }

  /** Must be called after a client's output has changed, if it is or was large. */
  countOutput(client: Holder): void {
    const entry = this.#entries.get(client);
    if (entry === undefined) return;
    this.#countOutput(entry);
    if (this.#pushBytes > this.#maxPushBytes) this.resumeSoon();
    if (entry.output === 0) return;
    this.#hasSlowReaders = true;
    this.#node.wake();
  }

  /** Counts a large reply that will arrive later. A negative size ends that. */
  expect(bytes: number): void {
    this.#expectedBytes += bytes;
    if (bytes < 0) this.resumeSoon();
  }

  /** Counts a large reply against this turn of the event loop. */
  produced(bytes: number): void {
    this.#turnBytes += bytes;
    this.resumeSoon();
  }

  /** Suspends a client until its reply need not wait any longer, and then calls its goOn(). */
  hold(client: Holder): void {
    this.#held.add(client);
  }

  /** Resumes the suspended clients that no longer have to wait. */
  resumeHeld(): void {
    if (this.#held.size === 0) return;
    for (const client of [...this.#held]) {
      if (client.output.mustWait()) continue;
      this.#held.delete(client);
      client.goOn();
    }
  }

  /** Resumes the suspended and the paused clients in the next turn, as far as possible. */
  resumeSoon(): void {
    if (this.#isResuming) return;
    this.#isResuming = true;
    inNextTurn(this.#node.runtime, () => {
      this.#isResuming = false;
      this.#turnBytes = 0;
      try {
        if (this.#pushBytes > this.#maxPushBytes) this.#evictSlowSubscribers();
        if (this.#isPausing) this.#pauseLargeClients();
        this.resumeHeld();
      } catch (error) {
        this.#node.traps.absorb(error);
      }
    });
  }

  #isCause(bytes: number): boolean {
    const budget = this.limits.inFlightBudgetBytes;
    return this.bytes > budget && bytes > budget * ASSURED_SHARE;
  }

  /** The size up to which a single client is not a cause of an exceeded budget. */
  get #lightBytes(): number {
    const shareBytes = this.limits.inFlightBudgetBytes / (this.#entries.size + this.#bodies);
    const { share, minBytes, maxBytes } = LIGHT;
    return Math.min(shareBytes, maxBytes, Math.max(minBytes, shareBytes * share));
  }

  get #pushBytes(): number {
    return this.#outputBytes + this.blocks.bytes - this.replyBytes;
  }

  get #maxPushBytes(): number {
    return this.#node.store.containerLimit?.pushBytes ?? Number.POSITIVE_INFINITY;
  }

  get #needsTicks(): boolean {
    return this.#hasSlowReaders || this.#held.size !== 0 || this.#isPausing;
  }

  #count(entry: Entry): void {
    this.#countInput(entry);
    this.#countOutput(entry);
  }

  #countInput(entry: Entry): void {
    const { inputMemoryBytes, stateBytes, inputBytes } = entry.client;
    // A part of a WebSocket message is in memory before the client counts it as received.
    if (inputMemoryBytes !== entry.input || inputBytes !== entry.inputBytes) entry.silentMs = 0;
    this.inputBytes += inputMemoryBytes - entry.input;
    this.#stateBytes += stateBytes - entry.state;
    entry.input = inputMemoryBytes;
    entry.state = stateBytes;
    entry.inputBytes = inputBytes;
  }

  #countOutput(entry: Entry): void {
    const { memoryBytes, heldReplyBytes } = entry.client.output;
    const replies = heldReplyBytes > MANY_REPLY_BYTES ? heldReplyBytes : 0;
    this.#outputBytes += memoryBytes - entry.output;
    this.replyBytes += replies - entry.replies;
    entry.output = memoryBytes;
    entry.replies = replies;
  }

  #countSharedState(): void {
    const bytes = this.#measureSharedState();
    this.#stateBytes += bytes - this.#sharedStateBytes;
    this.#sharedStateBytes = bytes;
  }

  #tick(): void {
    const elapsedMs = this.#node.pauses.runningMs(MAX_TICK_MS);
    const { outputLimitBytes, stalledRequestMs, inFlightBudgetBytes } = this.limits;
    this.#hasSlowReaders = false;
    for (const entry of this.#entries.values()) {
      const { client } = entry;
      const { output } = client;
      if (entry.input !== 0 && !entry.isPaused && client.awaitsInput) entry.silentMs += elapsedMs;
      this.#countInput(entry);
      if (entry.output === 0 && entry.writes === output.writes) continue;
      entry.writes = output.writes;
      output.measureReading(elapsedMs);
      this.#countOutput(entry);
      const { pendingBytes, pausedMs } = output;
      this.#hasSlowReaders ||= Math.max(pendingBytes, entry.output) > MANY_REPLY_BYTES;
      if (pausedMs >= stalledRequestMs && pendingBytes > outputLimitBytes) client.cutOff();
    }
    this.#countSharedState();
    this.#nextSearchMs -= elapsedMs;
    if (this.bytes > inFlightBudgetBytes && this.#nextSearchMs <= 0) this.#evictStalledClients();
    this.#pauseLargeClients();
    this.resumeHeld();
  }

  /**
   * While input or replies exceed the budget, stops reading from the clients that have much of them.
   * The client with the most unfinished input goes on, so that its request can run whatever its size.
   */
  #pauseLargeClients(): void {
    const limitsInput = this.#isCause(this.inputBytes);
    const limitsReplies = this.delaysReplies;
    if (!limitsInput && !limitsReplies && !this.#isPausing) return;
    this.#isPausing = limitsInput || limitsReplies;
    this.#node.wake();
    const longest = this.#longest();
    const lightBytes = this.#lightBytes;
    for (const entry of this.#entries.values()) {
      // A silent client is paused only when it sends again, so that its silence is measured.
      const input = limitsInput && entry.silentMs === 0 ? entry.input : 0;
      const isLarge = input + (limitsReplies ? entry.replies : 0) > lightBytes;
      const isPaused = isLarge && entry !== longest && !isHidden(entry.client.role);
      if (isPaused === entry.isPaused) continue;
      entry.isPaused = isPaused;
      entry.client.setPaused(isPaused);
    }
  }

  /** Returns the client with the most input, except for input that waits behind a blocking command. */
  #longest(): Entry | undefined {
    let longest: Entry | undefined;
    for (const entry of this.#entries.values()) {
      const { input, client } = entry;
      if (input > (longest?.input ?? 0) && (client.awaitsInput || client.isRunning))
        longest = entry;
    }
    return longest;
  }

  /**
   * Disconnects the clients with the most unread pushes, until the rest fit into the container. The kernel
   * would kill the process before a client counts as stalled, so this includes clients that still read.
   */
  #evictSlowSubscribers(): void {
    const maxBytes = Math.floor(this.#maxPushBytes);
    let excessBytes = this.#pushBytes - maxBytes;
    const slow = [];
    for (const { client, output, replies } of this.#entries.values()) {
      const [ownBytes, blocks] = [output - replies, client.output.backlog?.blocks ?? []];
      if (!client.output.isOpen) excessBytes -= ownBytes;
      else if (client.session.noEvict || isHidden(client.role)) continue;
      else if (blocks.length > 0) slow.push({ client, ownBytes, blocks });
    }
    const exceeded = `the free memory of the container for the messages of all clients: ${maxBytes}`;
    for (const [{ client }] of largestFirst(slow, excessBytes, 0))
      client.cutOff(exceeded, "budget");
  }

  /**
   * Disconnects stalled clients until the budget holds, and has free space for the waiting replies.
   * Nothing can delay a push, and not every large reply can be foreseen. So the clients for which
   * those pile up do not get the whole `stalledRequestMs`.
   */
  #evictStalledClients(): void {
    const { inFlightBudgetBytes: budget, stalledRequestMs } = this.limits;
    const entries = [...this.#entries.values()];
    // A single reply may be larger than the budget.
    const largestBytes = entries.reduce((most, { replies }) => Math.max(most, replies), 0);
    const isOverdrawn = this.replyBytes > budget * MAX_OVERDRAFT + largestBytes;
    const hasManyPushes = this.#isCause(this.#pushBytes);
    let excessBytes = this.bytes - budget;
    const stalled = [];
    for (const { client, input, state, output, replies, silentMs } of entries) {
      const ownBytes = input + state + output;
      const isUrgent = isOverdrawn || (hasManyPushes && output > replies);
      const isStalled =
        Math.max(silentMs, client.output.pausedMs) >= stalledRequestMs ||
        (isUrgent && client.output.isStalled);
      // The memory of a client that was cut off stays in use until its stream has closed.
      if (!client.output.isOpen) excessBytes -= ownBytes;
      else if (isStalled && !client.session.noEvict && !isHidden(client.role))
        stalled.push({ client, ownBytes, blocks: client.output.backlog?.blocks ?? [] });
      else if (this.#held.has(client)) excessBytes += client.output.awaitedBytes;
    }
    // The paused clients wait for the one with the most input, however little that is.
    const longest = entries.some(({ isPaused }) => isPaused) ? this.#longest()?.client : undefined;
    const first = stalled.filter(({ client }) => client === longest);
    let evicted = largestFirst(stalled, excessBytes, budget * ASSURED_SHARE);
    if (evicted.size === 0 && this.#isCause(this.inputBytes))
      evicted = largestFirst(first, excessBytes, 0);
    if (stalled.length !== 0 && evicted.size === 0) this.#nextSearchMs = SEARCH_MS;
    for (const [{ client }, heldBytes] of evicted) client.evict(heldBytes);
  }
}
