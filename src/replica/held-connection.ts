/** A client's connection whose replies and pushes pass through the replica's ReadGate. */
import type { RingletError } from "../base/errors.ts";
import type {
  LongReplyTaker,
  NodeConnection,
  PushListener,
  Waiter,
} from "../client/pipelined-client.ts";
import type { Commands } from "../client/transaction.ts";

export interface HeldConnectionParts {
  /** Calls `deliver` when the application may see what has arrived. It preserves the order. */
  readonly hold: (deliver: () => void) => void;
  /** Called before commands are sent. Returns a function to call once when they have ended. */
  readonly sending: (commands: Commands) => (() => void) | undefined;
  /** Returns true if the call has been answered from the copy. */
  readonly readLocally: (commands: Commands, call: Waiter) => boolean;
}

export class HeldConnection implements NodeConnection {
  readonly #inner: NodeConnection;
  readonly #parts: HeldConnectionParts;
  /** The function that abandons each unanswered request. */
  readonly #abandons = new Map<Waiter["answered"], () => void>();

  constructor(inner: NodeConnection, parts: HeldConnectionParts) {
    this.#inner = inner;
    this.#parts = parts;
  }

  get isClosed(): boolean {
    return this.#inner.isClosed;
  }

  sendCall(commands: Commands, call: Waiter): boolean {
    return this.#parts.readLocally(commands, call);
  }

  send(...[command, ...rest]: Parameters<NodeConnection["send"]>): void {
    this.sendTogether([command], ...rest);
  }

  sendTogether(
    commands: Commands,
    answered: Waiter["answered"],
    failed: Waiter["failed"],
    long?: LongReplyTaker,
    hasTimeout?: boolean,
  ): void {
    const { hold, sending } = this.#parts;
    let ended = sending(commands);
    let unanswered = commands.length;
    const end = () => {
      this.#abandons.delete(answered);
      ended?.();
      ended = undefined;
    };
    const held =
      <Value>(take: (value: Value) => void, isLast = false) =>
      (value: Value) =>
        hold(() => {
          if (isLast || --unanswered === 0) end();
          take(value);
        });
    const heldAnswer = held(answered);
    this.#abandons.set(answered, () => {
      end();
      this.#inner.abandon?.(heldAnswer);
    });
    const heldLong = long && { maker: long.maker, made: held((reply) => long.made(reply)) };
    // A write that has failed may have been applied, so the failure waits too.
    this.#inner.sendTogether(commands, heldAnswer, held(failed, true), heldLong, hasTimeout);
  }

  abandon(answered: Waiter["answered"]): void {
    this.#abandons.get(answered)?.();
  }

  listen(topic: string, listener: PushListener | undefined): void {
    const { hold } = this.#parts;
    this.#inner.listen(
      topic,
      listener && {
        ...listener,
        pushed: (items) => hold(() => listener.pushed(items)),
        ended: (error) => hold(() => listener.ended(error)),
      },
    );
  }

  ping(answered: () => void): void {
    if (this.#inner.ping !== undefined) this.#inner.ping(answered);
    else this.#inner.send(["PING"], answered, () => {});
  }

  hold(): () => void {
    return this.#inner.hold();
  }

  hangUp(): void {
    this.#inner.hangUp();
  }

  fail(error: RingletError): void {
    this.#inner.fail(error);
  }
}
