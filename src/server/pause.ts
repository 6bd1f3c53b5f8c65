// CLIENT PAUSE: commands of clients wait until a time, all of them or only those that write.

import type { Runtime, Timer } from "../base/runtime.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";
import { type PausedNode, waitsInWritePause } from "./paused-writes.ts";

export type PauseMode = "all" | "write";

export class Pause {
  readonly #runtime: Runtime;
  readonly #clients: ClientRegistry;
  readonly #holdExpiry: (held: boolean) => void;
  #mode: PauseMode | undefined;
  #until = 0;
  #timer: Timer | undefined;
  #over: Promise<void> = Promise.resolve();
  #release: () => void = () => {};

  /** `holdExpiry`: nothing expires during a pause; what no write may change, time does not either. */
  constructor(runtime: Runtime, clients: ClientRegistry, holdExpiry: (held: boolean) => void) {
    this.#runtime = runtime;
    this.#clients = clients;
    this.#holdExpiry = holdExpiry;
    clients.onAdd((handle) => {
      if (this.#mode !== undefined) holdBack(handle, true);
    });
  }

  /** What waits; undefined: nothing. */
  get mode(): PauseMode | undefined {
    return this.#mode;
  }

  /** Whether a command of a session must wait. */
  holds(session: ClientState, row: CommandRow, args: Arguments, node: PausedNode): boolean {
    if (this.#mode === undefined) return false;
    return this.#mode === "all" || waitsInWritePause(node, session, row, args);
  }

  /** Resolves when the pause that is on now is over. */
  get over(): Promise<void> {
    return this.#over;
  }

  /** Begins a pause of `durationMs`, or makes the one that is on longer and stricter, never shorter or looser. */
  begin(durationMs: number, mode: PauseMode): void {
    const until = this.#runtime.monotonic() + durationMs;
    if (this.#mode === undefined) {
      this.#mode = mode;
      this.#until = until;
      this.#over = new Promise((resolve) => {
        this.#release = resolve;
      });
      for (const handle of this.#clients) holdBack(handle, true);
      this.#holdExpiry(true);
    } else {
      if (mode === "all") this.#mode = mode;
      this.#until = Math.max(this.#until, until);
    }
    this.#timer?.cancel();
    this.#wait();
  }

  end(): void {
    if (this.#mode === undefined) return;
    this.#mode = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const handle of this.#clients) holdBack(handle, false);
    this.#holdExpiry(false);
    this.#release();
  }

  #wait(): void {
    const left = this.#until - this.#runtime.monotonic();
    if (left <= 0) {
      this.end();
      return;
    }
    this.#timer = this.#runtime.after(left, () => this.#wait());
  }
}

function holdBack({ session }: ClientHandle, held: boolean): void {
  session.setHostOnly("paused", held);
}
