// Counts the commands that a node has run, split between the kernel and the host.

import type { Goal } from "./section.ts";
import type { Server } from "./servers.ts";

/** The maximum fraction of a benchmark's commands that the host may handle. */
const HOST_SHARE_LIMIT = 0.01;

export interface CommandCounts {
  readonly kernel: number;
  readonly host: number;
}

/** Reads a node's command counts from /metrics. */
export async function commandsOf({ statsPort }: Server): Promise<CommandCounts> {
  const response = await fetch(`http://127.0.0.1:${statsPort}/metrics`);
  const metrics = await response.text();
  const count = (by: string) => {
    const found = new RegExp(`^ringlet_commands_total\\{by="${by}"\\} (\\d+)`, "m").exec(metrics);
    if (found === null) throw new Error(`/metrics has no ringlet_commands_total{by="${by}"}`);
    return Number(found[1]);
  };
  return { kernel: count("kernel"), host: count("host") };
}

/** Sums command counts over several nodes that are measured one after another. */
export class CommandTally {
  #kernel = 0;
  #host = 0;

  /** Adds the commands that a node ran between two samples. */
  add(before: CommandCounts, after: CommandCounts): void {
    this.#kernel += after.kernel - before.kernel;
    this.#host += after.host - before.host;
  }

  get total(): number {
    return this.#kernel + this.#host;
  }

  get host(): number {
    return this.#host;
  }

  get percent(): string {
    return `${(this.#share * 100).toFixed(4)} %`;
  }

  /**
   * Returns the goal for the host's share. `whose` describes the commands, for example "the
   * coordinator's commands".
   */
  goal(whose: string): Goal {
    return {
      what: `share of ${whose} that the host handled`,
      value: this.percent,
      limit: `< ${HOST_SHARE_LIMIT * 100} %`,
      met: this.#share < HOST_SHARE_LIMIT,
    };
  }

  get #share(): number {
    return this.#host / this.total;
  }
}
