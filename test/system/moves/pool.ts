/** Shares deployments among the tests of a file. */
import type { TestContext } from "vitest";
import { askOnce } from "./connection.ts";
import { Deployment, type DeploymentOptions, type Mode } from "./deployment.ts";

export class Pool {
  readonly #all = new Map<string, Deployment>();
  readonly #used = new Set<string>();

  async get(context: TestContext, mode: Mode, options?: DeploymentOptions): Promise<Deployment> {
    const key = JSON.stringify([mode, options]);
    if (!this.#all.has(key)) this.#all.set(key, await Deployment.start(context, mode, options));
    this.#used.add(key);
    return this.#all.get(key)!;
  }

  /** Flushes the deployments that were used since the last call, or else stops them. */
  async release(areReusable: boolean): Promise<void> {
    for (const key of this.#used) {
      const deployment = this.#all.get(key)!;
      this.#used.delete(key);
      if (areReusable) await askOnce(deployment, "FLUSHALL");
      else await deployment.stop().finally(() => this.#all.delete(key));
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#all.values()].map((deployment) => deployment.stop()));
  }
}
