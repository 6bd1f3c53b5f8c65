/** Passes the channel of another process of this machine on to the node that serves clients. */
import { Channel, type ChannelHandler, MESSAGE } from "./channel.ts";
import type { ChooseMove, Route } from "./relay.ts";

export class Splice {
  /** True once the node has returned the connection. */
  hasMoved = false;
  readonly #toRelay: Channel;
  #toNode: Channel | undefined;

  /** `opening` is the body of the `open` message that `toRelay` has received. */
  constructor(toRelay: Channel, opening: Uint8Array, opened: ReturnType<Route["open"]>) {
    this.#toRelay = toRelay;
    const { closed } = toRelay.handler;
    opened.then(
      (stream) => {
        if (toRelay.isClosed) return stream.destroy();
        const toNode = new Channel(stream, { received() {}, closed() {} });
        this.#toNode = toNode;
        toNode.handler = this.#passingOn(toNode, toRelay, closed);
        toRelay.handler = this.#passingOn(toRelay, toNode, closed);
        toNode.send(MESSAGE.open, opening);
      },
      () => toRelay.close(),
    );
  }

  /** See Relay.reroute(). */
  reroute(choose: ChooseMove = () => true): void {
    if (this.#toNode !== undefined && choose(this.#toNode)) this.#toNode.send(MESSAGE.mayMove);
  }

  /** Makes the node return the connection to its relay, even if the client can notice it. */
  moveAway(): void {
    if (this.#toNode === undefined) this.#toRelay.close();
    else this.#toNode.send(MESSAGE.mustMove);
  }

  #passingOn(from: Channel, to: Channel, closed: () => void): ChannelHandler {
    return {
      received: (type, body) => {
        this.hasMoved ||= type === MESSAGE.moved;
        to.send(type, body);
        if (to.isFull) from.stream.pause();
      },
      drained: () => to.stream.resume(),
      closed() {
        to.close();
        closed();
      },
    };
  }
}
