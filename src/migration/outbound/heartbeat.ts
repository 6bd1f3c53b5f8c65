// Keeps the marker on the target of an outbound migration up to date while keys are copied, and
// receives the requests of `ringlet migrate cutover` through it.

import { randomUUID } from "node:crypto";
import { type Marker, markerLost, readMarker, writeMarker } from "../../backup/migration-marker.ts";
import { sleep } from "../../runtime/node/real-time.ts";
import type { SideConnection } from "./side-connection.ts";

const BEAT_MS = 100;

export class Heartbeat {
  readonly id = randomUUID();
  /** The error that has stopped the heartbeat. */
  failure: Error | undefined;
  readonly #describe: () => Pick<Marker, "source" | "state" | "detail">;
  #beats = 0;
  #request: { readonly kind: Marker["request"]; readonly beat: number } | undefined;
  #refusal: string | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(describe: () => Pick<Marker, "source" | "state" | "detail">) {
    this.#describe = describe;
  }

  /** Writes the marker, and keeps updating it. */
  async start(node: SideConnection): Promise<void> {
    this.failure = undefined;
    this.#isStopped = false;
    await this.#write(node, {});
    this.#running = this.#run(node).catch((error: Error) => {
      this.failure = error;
    });
  }

  /**
   * Returns the request that has arrived within about `ms`. Beats are counted, so that a stall of
   * the target does not look like silence.
   */
  requestWithin(ms: number): Marker["request"] {
    const request = this.#request;
    return request && (this.#beats - request.beat) * BEAT_MS <= ms ? request.kind : undefined;
  }

  /** Reports to `ringlet migrate cutover` that the migration continues instead. */
  refuse(reason: string): void {
    this.#request = undefined;
    this.#refusal = `the cut-over was cancelled, and the migration continues: ${reason}`;
  }

  /** Resolves after the last update. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(node: SideConnection): Promise<void> {
    for (await sleep(BEAT_MS); !this.#isStopped; await sleep(BEAT_MS)) {
      const { id, request, refusal: earlier } = await readMarker(node);
      if (id !== this.id) throw markerLost();
      const refusal = this.#refusal;
      // A request that crossed a refusal is void, because its sender has given up.
      if (request && !earlier && !refusal) this.#request = { kind: request, beat: this.#beats };
      await this.#write(node, { ...(request && { request: "" }), ...(refusal && { refusal }) });
      if (refusal !== undefined) this.#refusal = undefined;
    }
  }

  #write(node: SideConnection, fields: Marker): Promise<void> {
    const own = { id: this.id, shifted: "no", heartbeat: String(++this.#beats) } as const;
    return writeMarker(node, { ...own, ...this.#describe(), ...fields });
  }
}
