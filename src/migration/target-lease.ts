// Makes a Ringlet target refuse the writes of other clients for as long as a migration runs.

import type { NodeConnection } from "../backup/rdb/node-connection.ts";
import { errorOf, numberOf } from "../native-snapshot/commands/reply-values.ts";
import { clearTimeout, type RealTimer, setTimeout } from "../runtime/node/real-time.ts";

const RENEWAL_MS = 500;

export class TargetLease {
  /** True if every member has refused other writes since start(), so no client caused a difference. */
  isUnbroken = false;
  readonly #connect: () => Promise<NodeConnection>;
  #node: NodeConnection | undefined;
  #timer: RealTimer | undefined;
  #renewing: Promise<void> | undefined;
  #isHeld = false;

  /** The lease has its own connection, because the others can be busy for longer than it lasts. */
  constructor(connect: () => Promise<NodeConnection>) {
    this.#connect = connect;
  }

  async start(): Promise<void> {
    const node = await this.#connect();
    this.#node = node;
    const error = errorOf(await node.ask("RINGLET", "MIGRATION", "HOLD"));
    if (error !== undefined) {
      node.close();
      node.progress.note(
        `warning: the target at ${node.at} cannot refuse the writes of other clients (${error.split(/\. |, with/)[0]}). A key that they write cancels the cut-over`,
      );
      return;
    }
    this.isUnbroken = this.#isHeld = true;
    this.#renewLater();
  }

  /** Never rejects, because the lease also ends by itself. */
  async release(): Promise<void> {
    const wasHeld = this.#isHeld;
    this.#isHeld = false;
    if (this.#timer !== undefined) clearTimeout(this.#timer);
    if (wasHeld) {
      await this.#renewing;
      await this.#send("RELEASE").catch(() => {});
    }
    this.#node?.close();
  }

  #renewLater(): void {
    this.#timer = setTimeout(() => {
      this.#renewing = this.#renew();
    }, RENEWAL_MS);
  }

  async #renew(): Promise<void> {
    // After a lost connection, the next reply shows whether the lease has lasted.
    const reply = await this.#send("HOLD").catch(() => undefined);
    if (reply?.type === "integer" && numberOf(reply) === 0) this.isUnbroken = false;
    if (this.#isHeld) this.#renewLater();
  }

  async #send(action: string) {
    if (this.#node!.client.isClosed) {
      this.#node!.close();
      this.#node = await this.#connect();
    }
    return this.#node!.ask("RINGLET", "MIGRATION", action);
  }
}
