/**
 * Sends the overlapping calls of one client through one stub for each object, because Cloudflare
 * preserves the order of calls only within a stub. A stub stays broken after a reset, so it is
 * dropped when a call fails or all its calls have ended.
 */
import type { NodeStub } from "./object-client.ts";

export class SharedStubs<Name> {
  readonly #create: (name: Name) => NodeStub;
  readonly #inUse = new Map<Name, { readonly stub: NodeStub; calls: number }>();

  constructor(create: (name: Name) => NodeStub) {
    this.#create = create;
  }

  /** Makes one call. `call` must reject only if the platform fails it. */
  async use<T>(name: Name, call: (stub: NodeStub) => Promise<T>): Promise<T> {
    for (;;) {
      const shared = this.#inUse.get(name) ?? { stub: this.#create(name), calls: 0 };
      const isReused = shared.calls++ > 0;
      const drop = () => this.#inUse.get(name) === shared && this.#inUse.delete(name);
      this.#inUse.set(name, shared);
      try {
        return await call(shared.stub);
      } catch (error) {
        // An argument that RPC cannot copy does not break the stub.
        if ((error as Error).name !== "DataCloneError") drop();
        if (!isReused || !isOfOtherRequest(error)) throw error;
      } finally {
        if (--shared.calls === 0) drop();
      }
    }
  }
}

/**
 * Returns true if nothing was sent, because the stub belongs to another request. That happens to a
 * client in a global variable. Workers have no API that identifies the current request.
 */
function isOfOtherRequest(error: unknown): boolean {
  const { message, remote } = error as Error & { remote?: boolean };
  return remote !== true && /^Cannot perform I\/O on behalf of a different/.test(message);
}
