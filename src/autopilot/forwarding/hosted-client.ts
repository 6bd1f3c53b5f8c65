/** The node's end of a channel. The RESP door sees it as the stream of an ordinary client. */
import { fromLatin1 } from "../../base/latin1.ts";
import type { Timer } from "../../base/runtime.ts";
import type { TurnBudget } from "../../base/turn-budget.ts";
import { concat } from "../../codec/concat.ts";
import type { RespConnection } from "../../doors/resp/connection.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import { Channel, MESSAGE, type Moved, type Opening, pack, unpack } from "./channel.ts";
import { isMovable, restoreState, takeState, withTimeout } from "./moved-state.ts";
import { SessionStream } from "./session-stream.ts";

/** How long a connection that must move may continue with its WATCH or WAIT, in ms. */
const GRACE_MS = 1000;
/** The interval at which a moving connection is checked for commands in progress, in ms. */
const CHECK_MS = 5;
/** How long a moved subscriber waits for the last messages of another member, in ms. */
const LAST_MESSAGES_MS = 2000;
const NO_PASSWORD =
  "-DENIED this instance requires a password, but the owner that would check it has none; nothing was run. Set requirepass on all instances\r\n";

export interface Hosting {
  /** The connection's state is restored at once, but its input waits for this promise. */
  readonly mayBegin: Promise<void> | undefined;
  /** Limits the bytes of long replies that are sent to other instances per turn of the event loop. */
  readonly sending: TurnBudget;
  readonly closed: () => void;
}

export class HostedClient implements ByteStream {
  remoteAddress = "";
  localAddress = "";
  readonly isForwarded: boolean;
  readonly #served: ServedNode;
  readonly #channel: Channel;
  readonly #mayBegin: Promise<void> | undefined;
  #handler: StreamHandler | undefined;
  #connection: RespConnection | undefined;
  #phase: "opening" | "serving" | "halted" | "has-all-input" | "moved" = "opening";
  #wantsToMove = false;
  /** The monotonic time from which the connection moves even if the client can notice it. */
  #graceEndsAt = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;
  /** The input that has arrived since the connection was halted. */
  readonly #lateInput: Uint8Array[] = [];
  /** The last blocking command that had to wait. `args` has the IDs that XREAD found for "$". */
  #wait: { args: readonly Uint8Array[] | undefined; endsAt: number | undefined } | undefined;

  constructor(served: ServedNode, stream: ByteStream, { mayBegin, sending, closed }: Hosting) {
    this.#served = served;
    this.#mayBegin = mayBegin;
    this.isForwarded = stream instanceof SessionStream;
    // A subscriber that had to wait for its turn would fall behind the publishers.
    if (stream instanceof SessionStream)
      stream.sending = () => (this.#getsPushes ? undefined : sending);
    this.#channel = new Channel(stream, {
      received: (type, body) => this.#received(type, body),
      drained: () => this.#handler?.drained(),
      closed: () => {
        this.#timer?.cancel();
        // A moved connection can be named in a REDIRECT until it closes.
        if (this.hasMoved) this.#closeRedirectingClients();
        this.#handler?.closed();
        closed();
      },
    });
  }

  get hasMoved(): boolean {
    return this.#phase === "moved";
  }

  get isSubscribed(): boolean {
    return this.#connection?.session.subscriber?.isActive === true;
  }

  get #getsPushes(): boolean {
    return this.isSubscribed || this.#connection?.isPushedTo === true;
  }

  /** Returns the connection to its relay. Unless `isRequired`, only when the client cannot notice. */
  move(isRequired: boolean): void {
    this.#wantsToMove = true;
    if (isRequired) this.#graceEndsAt = Math.min(this.#graceEndsAt, this.#now + GRACE_MS);
    this.#checkSoon();
  }

  /** Sends the remaining output, and closes the connection. */
  finish(): void {
    this.#connection?.session.subscriber?.flush();
    this.#connection?.kill(true);
  }

  get #now(): number {
    return this.#served.node.runtime.monotonic();
  }

  #received(type: number, body: Uint8Array): void {
    switch (type) {
      case MESSAGE.open:
        this.#open(unpack(body)).catch(() => this.#refuse());
        return;
      case MESSAGE.data:
        if (this.#wantsToMove && this.#phase === "serving") this.#tryToHalt();
        if (this.#phase === "serving") this.#handler!.received(body);
        else this.#lateInput.push(new Uint8Array(body));
        return;
      case MESSAGE.end:
        // The relay repeats the message to the next node.
        if (this.#phase === "serving") this.#handler!.ended();
        else if (this.hasMoved) void this.#endSubscription();
        return;
      case MESSAGE.mayMove:
      case MESSAGE.mustMove:
        this.move(type === MESSAGE.mustMove);
        return;
      case MESSAGE.askTied:
        this.#channel.send(MESSAGE.tied, pack(this.#isTied));
        return;
      case MESSAGE.lastInput:
        this.#phase = "has-all-input";
        this.#checkSoon();
    }
  }

  async #open({
    remoteAddress,
    localAddress,
    isTrusted,
    isEmbedded,
    needsLogin,
    state,
  }: Opening): Promise<void> {
    this.remoteAddress = remoteAddress;
    this.localAddress = localAddress;
    if (this.#served.isDraining) return this.destroy();
    if (needsLogin && this.#served.dispatcher.access.isOpen) {
      this.write(fromLatin1(NO_PASSWORD));
      return this.end();
    }
    const role = isEmbedded ? "embedded" : undefined;
    const connection = this.#served.accept(this, isTrusted, undefined, role);
    if (connection === undefined) return;
    this.#connection = connection;
    connection.session.onBlocked = ({ args, timeoutMs }) => {
      this.#wait = { args, endsAt: timeoutMs === 0 ? undefined : this.#now + timeoutMs };
    };
    const { dispatcher } = this.#served;
    if (state && !(await restoreState(dispatcher, connection, unpack(state))))
      return this.#refuse();
    if (this.#mayBegin !== undefined) await this.#mayBegin;
    this.#phase = "serving";
    this.#channel.send(MESSAGE.accepted);
    if (this.#wantsToMove) this.#checkSoon();
  }

  /** Closes a moved subscriber after the messages that were sent before it subscribed elsewhere. */
  async #endSubscription(): Promise<void> {
    await this.#served.node.messages?.receiveSent(LAST_MESSAGES_MS);
    this.finish();
  }

  #refuse(): void {
    this.#served.node.log.warn(
      "A client was disconnected, because its login or state is not valid on this instance.",
      { client: this.remoteAddress },
    );
    this.end();
  }

  #checkSoon(): void {
    if (this.#channel.isClosed) return;
    this.#timer ??= this.#served.node.runtime.after(CHECK_MS, () => {
      this.#timer = undefined;
      if (this.#phase === "serving") this.#tryToHalt();
      else if (this.#phase === "has-all-input") this.#tryToReturn();
    });
  }

  #tryToHalt(): void {
    const connection = this.#connection!;
    if (connection.closing || connection.isFinishing) return;
    const { watched, lastCommand } = connection.session;
    const isWatching = watched.size !== 0 || (lastCommand === "watch" && connection.awaitsReply);
    const isRequired = Number.isFinite(this.#graceEndsAt);
    if (!isMovable(connection)) {
      if (isRequired) connection.stop();
    } else if (isWatching && this.#now < this.#graceEndsAt) {
      if (isRequired) this.#checkSoon();
    } else {
      this.#phase = "halted";
      connection.suspend();
      this.#channel.stream.resume();
      this.#channel.send(MESSAGE.halted);
    }
  }

  /** See Channel.isTied(). */
  get #isTied(): boolean {
    const connection = this.#connection;
    if (connection === undefined) return false;
    if (connection.session.isIdInUse || this.isSubscribed) return true;
    return !isMovable(connection) || this.#mayHaveCursor(connection);
  }

  /** The cursors of search commands belong to the node, and any of its clients may read them. */
  #mayHaveCursor({ session: { lastCommand }, awaitsReply }: RespConnection): boolean {
    if (awaitsReply && (lastCommand === "ft.aggregate" || lastCommand === "ft.hybrid")) return true;
    return this.#served.dispatcher.strict?.store?.search?.hasCursors === true;
  }

  /** Sends `moved` once all commands that have started are answered. */
  #tryToReturn(): void {
    const connection = this.#connection!;
    if (connection.closing) return;
    if (connection.waiting || connection.awaitsReply || connection.unsentBytes !== 0) {
      this.#endWait(connection);
      this.#checkSoon();
      return;
    }
    if (!isMovable(connection)) {
      this.finish();
      return;
    }
    this.#phase = "moved";
    const moved: Moved = {
      state: pack(takeState(this.#served.dispatcher, connection)),
      input: concat([connection.takeInput(), ...this.#lateInput.splice(0)]),
      isSubscribed: this.isSubscribed,
    };
    this.#channel.send(MESSAGE.moved, pack(moved));
    this.#closeRedirectingClients();
  }

  /**
   * Closes the clients that redirect their invalidations to this moved connection. In RESP2, nothing
   * else would notify them that their caches are no longer updated.
   */
  #closeRedirectingClients(): void {
    const { id, isIdInUse } = this.#connection!.session;
    if (!isIdInUse) return;
    for (const client of [...this.#served.dispatcher.clients]) {
      if (client.session.tracker?.pending.redirect === id) client.kill(true);
    }
  }

  /** Takes back a blocking command, so that the next node waits for the rest of its timeout. */
  #endWait(connection: RespConnection): void {
    const { blockedCommand, id } = connection.session;
    if (blockedCommand !== undefined && this.#wait !== undefined) {
      const { args = blockedCommand, endsAt } = this.#wait;
      const leftMs = endsAt === undefined ? 0 : Math.max(1, Math.ceil(endsAt - this.#now));
      connection.requeueBlocked(withTimeout(args, leftMs));
    } else if (this.#now >= this.#graceEndsAt) {
      this.#served.dispatcher.clients.release(id, "timeout");
    }
  }

  // ---- ByteStream, called by the door -----------------------------------------------------------

  get bufferedBytes(): number {
    return this.#channel.stream.bufferedBytes;
  }

  start(handler: StreamHandler): void {
    this.#handler = handler;
  }

  write(bytes: Uint8Array): void {
    this.#channel.sendData(bytes);
  }

  pause(): void {
    if (this.#phase === "serving") this.#channel.stream.pause();
  }

  resume(): void {
    this.#channel.stream.resume();
  }

  end(): void {
    this.resume();
    this.#channel.send(MESSAGE.end);
  }

  destroy(): void {
    this.#channel.close();
  }
}
