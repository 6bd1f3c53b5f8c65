/**
 * Stops a ring member that has neither links nor clients. Its timers would otherwise prevent the
 * eviction of its object. The next request, or a connection from another member, starts it again.
 */
import { realNowOf } from "../../base/application-time.ts";
import type { ServedNode } from "../../doors/served-node.ts";

/** How long a member runs without a link or a client that has logged in, in ms. */
const ABANDONED_MS = 60_000;

export class AbandonedMember {
  #openCalls = 0;
  #wasUsed = false;

  /** Calls `stop` when the member is abandoned. */
  constructor(served: ServedNode, stop: () => void) {
    const { node, dispatcher } = served;
    let usedAt = realNowOf(node.runtime);
    node.onTick(() => {
      const ring = node.ring!;
      const { members, self } = ring.topology;
      const isUsed =
        this.#wasUsed ||
        members.some((member) => member !== self && ring.isUp(member)) ||
        [...dispatcher.clients].some(({ session }) => session.authenticated && !session.isTrusted);
      this.#wasUsed = false;
      if (isUsed) usedAt = realNowOf(node.runtime);
      if (this.#openCalls !== 0 || served.isDraining) return;
      if (realNowOf(node.runtime) - usedAt > ABANDONED_MS) stop();
    });
  }

  /** Runs a request or an RPC call. A refused request does not count as use. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    let result: T | undefined;
    this.#openCalls++;
    try {
      result = await work();
      return result;
    } finally {
      this.#openCalls--;
      if (!(result instanceof Response) || result.status === 200) this.#wasUsed = true;
    }
  }
}
