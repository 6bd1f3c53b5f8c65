// SIGHUP: has a node read its files again. It never ends one, whether there are files or not: a terminal that is closed sends it, too.

import type { Logger } from "../base/logger.ts";

export class HangUp {
  readonly #log: Logger;
  /** Undefined until the node runs. */
  #readAgain: readonly (() => void)[] | undefined;
  #isAsked = false;

  /** Listens from now on; what is asked for before begin() is done then. */
  constructor(log: Logger) {
    this.#log = log;
    process.on("SIGHUP", () => {
      this.#isAsked = true;
      this.#answer();
    });
  }

  /** The node runs, and these read its files again. */
  begin(readAgain: readonly (() => void)[]): void {
    this.#readAgain = readAgain;
    this.#answer();
  }

  #answer(): void {
    if (!this.#isAsked || this.#readAgain === undefined) return;
    this.#isAsked = false;
    for (const read of this.#readAgain) read();
    if (this.#readAgain.length > 0) return;
    this.#log.info(
      "SIGHUP had no effect. It reloads the configuration file, certificates and ticket keys, and this node was started without any of them.",
    );
  }
}
