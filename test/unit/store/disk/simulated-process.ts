/** One process of a standalone node with a simulated disk and one client. */
import { SILENT } from "../../../../src/base/logger.ts";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { ServedNode } from "../../../../src/doors/served-node.ts";
import { RingletNode } from "../../../../src/node-lifecycle/node.ts";
import { persistOn } from "../../../../src/node-lifecycle/open-disk-table.ts";
import { nodeCommands } from "../../../../src/runtime/node/all-commands.ts";
import type { SimDisk } from "../../../../src/sim/disk.ts";
import type { KernelExports } from "../../../../src/store/kernel/kernel.ts";
import { replyText, type Send } from "../../../fill.ts";
import { TestClient, TestRuntime } from "../../server/node-under-test.ts";
import { readReply } from "../decode-reply.ts";
import { openKernel } from "../store-under-test.ts";

export interface ProcessOptions {
  readonly disk: SimDisk;
  readonly settings?: Partial<SettingValues>;
  readonly isLoadLight?: () => boolean;
  /** Returns replacements for exports of the kernel. */
  readonly patch?: ((kernel: KernelExports) => Partial<KernelExports>) | undefined;
}

const FACTS = {
  version: "0.0.0-test",
  platform: "test",
  processId: 1,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
};

export class SimulatedProcess {
  readonly runtime = new TestRuntime();
  readonly node: RingletNode;
  readonly logged: string[] = [];
  readonly #served: ServedNode;
  client!: TestClient;
  isAlive = true;

  private constructor({ disk, settings, patch, isLoadLight }: ProcessOptions) {
    const kernel = openKernel("types");
    const note = (message: string) => void this.logged.push(message);
    this.node = new RingletNode({
      runtime: Object.assign(this.runtime, { isLoadLight }),
      kernel: { ...kernel, ...patch?.(kernel) },
      log: { ...SILENT, warn: note, error: note },
      settings: { fsync: "always", diskReserveBytes: 4096, ...settings },
      table: persistOn(disk.lend(this.runtime, () => this.isAlive)),
    });
    this.#served = new ServedNode({ node: this.node, facts: FACTS, commands: nodeCommands });
    this.connect();
  }

  /** Replaces the client with a new one. */
  connect(): void {
    this.client = new TestClient("127.0.0.1:50000");
    this.#served.accept(this.client);
  }

  static async start(options: ProcessOptions): Promise<SimulatedProcess> {
    const started = new SimulatedProcess(options);
    await started.finish(started.node.start());
    return started;
  }

  /** Lets time pass until `work` has settled. */
  async finish(work: Promise<unknown>): Promise<void> {
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    work.then(done, done);
    while (!isDone) await this.runtime.advance(1);
    await work;
  }

  /** Returns fewer replies than commands if the process or the connection ends first. */
  readonly send: Send = async (commands) => {
    this.client.send(...commands);
    const replies: string[] = [];
    while (replies.length < commands.length && this.isAlive && !this.client.closed) {
      await this.runtime.advance(1);
      const text = this.client.take();
      for (let at = 0; at < text.length;) {
        const { value, end } = readReply(text, at);
        replies.push(replyText(value));
        at = end;
      }
    }
    return replies;
  };
}
