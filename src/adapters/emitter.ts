/**
 * The part of Node.js's EventEmitter that ioredis uses on its socket. Importing `node:events` would
 * stop bundlers from building `ringlet/adapters` for platforms without Node.js modules.
 */

type Listener = (value?: unknown) => void;

interface Registration {
  readonly listener: Listener;
  readonly isOnce: boolean;
}

export class Emitter {
  /** The lists are replaced instead of modified, so that listeners can change during emit(). */
  readonly #events = new Map<string, readonly Registration[]>();

  on(event: string, listener: Listener): this {
    return this.#set(event, [...this.#of(event), { listener, isOnce: false }]);
  }

  once(event: string, listener: Listener): this {
    return this.#set(event, [...this.#of(event), { listener, isOnce: true }]);
  }

  prependListener(event: string, listener: Listener): this {
    return this.#set(event, [{ listener, isOnce: false }, ...this.#of(event)]);
  }

  removeListener(event: string, listener: Listener): this {
    const others = this.#of(event).filter((each) => each.listener !== listener);
    return this.#set(event, others);
  }

  off(event: string, listener: Listener): this {
    return this.removeListener(event, listener);
  }

  removeAllListeners(event: string): this {
    return this.#set(event, []);
  }

  protected emit(event: string, value?: unknown): void {
    for (const { listener, isOnce } of this.#of(event)) {
      if (isOnce) this.removeListener(event, listener);
      listener(value);
    }
  }

  #of(event: string): readonly Registration[] {
    return this.#events.get(event) ?? [];
  }

  #set(event: string, registrations: readonly Registration[]): this {
    this.#events.set(event, registrations);
    return this;
  }
}
