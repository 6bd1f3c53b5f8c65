// Relays the links between members, so that one member can be cut off while clients still reach it.
// The relays have their own thread, because client libraries block this one for long enough to cause
// elections.

import { once } from "node:events";
import { MessageChannel, Worker } from "node:worker_threads";

const NOBODY = -1;

export class PeerRelays {
  /** The number of the member that is cut off. It is shared, so that a cut begins at once. */
  readonly #cutOff = new Int32Array(new SharedArrayBuffer(4)).fill(NOBODY);
  readonly #thread = new Worker(new URL("relay-thread.mjs", import.meta.url), {
    workerData: { cutOff: this.#cutOff, nobody: NOBODY },
    execArgv: [],
  });

  /** Starts the relay for member number i, which must be in rack `r<i + 1>`. Returns its port. */
  async listen(member: number, port: number): Promise<number> {
    const { port1: answers, port2: answerTo } = new MessageChannel();
    this.#thread.postMessage({ member, port, answerTo }, [answerTo]);
    const [relayPort] = await once(answers, "message");
    answers.close();
    return relayPort;
  }

  /** Silently drops the traffic between a member and the others. */
  cut(member: number): void {
    Atomics.store(this.#cutOff, 0, member);
  }

  /** Ends the cut. Links that have lost data are closed. */
  heal(): void {
    this.#thread.postMessage("heal");
  }

  close(): void {
    void this.#thread.terminate();
  }
}
