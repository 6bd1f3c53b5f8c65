// A cluster in virtual time whose members have verdicts, and a record of what a load balancer sees.
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { reportReadiness } from "../../../../src/doors/admin-http/readiness.ts";
import { watchVerdict } from "../../../../src/doors/stepping-aside/member-verdict.ts";
import type { NodePlace, SimNode } from "../../../../src/sim/cluster.ts";
import { SharedLink } from "../../../../src/sim/network/shared-link.ts";
import { DiskMeter } from "../../../../src/store/disk/disk-meter.ts";
import type { SimulatedRing } from "../../ring/simulated-ring.ts";
import { leadersFirst, type Mode, RawClient, startCluster } from "../watch/watched-cluster.ts";

const STEP_MS = 250;

export const isAside = ({ served }: SimNode): boolean =>
  served?.dispatcher.state.verdict?.shows("aside") === true;

export const whyNotReady = ({ served }: SimNode): string | undefined =>
  served!.health!.whyNotReady();

/** Fills the disk of a member, so that deleting its own files frees no space either. */
export function fillDisk({ disk }: SimNode): void {
  disk!.maxBytes = 0;
}

/** Stops the syncs of a member's disk. A simulated disk has no meter, so this also adds one. */
export function hangDisk(node: SimNode): void {
  const { persisted, runtime } = node.served!.node;
  const meter = new DiskMeter(runtime);
  meter.file("changes").beginSync();
  Object.assign(persisted!.disk, { meter });
  node.disk!.delayMs = 600_000;
}

export class Scene {
  readonly ring: SimulatedRing;
  /** The members at the start: the leader or the executor of "key" first. */
  readonly nodes: readonly [SimNode, SimNode, SimNode, ...SimNode[]];
  /** The members that have stepped aside at any time. */
  readonly steppedAside = new Set<SimNode>();
  readonly #writers = new Map<SimNode, { client: RawClient; command: string[] }>();

  /** The members in `older` have no verdict, so they send no reports. */
  static async start(
    mode: Mode,
    settings: Partial<SettingValues> = {},
    { shape, older = [] }: { shape?: readonly NodePlace[]; older?: readonly number[] } = {},
  ): Promise<Scene> {
    const ring = await startCluster(mode, { fsync: "always", ...settings }, shape);
    const scene = new Scene(ring, mode === "ring" ? ring.executorFirst("key") : leadersFirst(ring));
    for (const [index, node] of scene.nodes.entries()) {
      if (!older.includes(index)) watchVerdict(node.served!);
    }
    return scene;
  }

  private constructor(ring: SimulatedRing, nodes: readonly SimNode[]) {
    this.ring = ring;
    this.nodes = nodes as Scene["nodes"];
  }

  async connect(node: SimNode, ...commands: readonly string[]): Promise<RawClient> {
    const client = await RawClient.connect(this.ring, node);
    client.send(...commands);
    return client;
  }

  /** Gives each member a client that repeats a write, and that connects again after a close. */
  async write(nodes: readonly SimNode[] = this.nodes, valueBytes = 10): Promise<void> {
    const command = ["SET", "key", "v".repeat(valueBytes), "GET"];
    for (const node of nodes) {
      const client = await this.connect(node);
      client.send(command);
      this.#writers.set(node, { client, command });
    }
  }

  stopWriting(): void {
    this.#writers.clear();
  }

  /** Runs for `ms`, or until `isDone`. Returns one letter for each step: r(eady), a(side) or u(nready). */
  async run(ms: number, watched: SimNode, isDone = () => false): Promise<string> {
    let states = "";
    for (let left = ms; left > 0 && !isDone(); left -= STEP_MS) {
      for (const [node, writer] of this.#writers) {
        if (writer.client.isClosed) writer.client = await this.connect(node);
        else if (!writer.client.text.endsWith("\r\n")) continue;
        writer.client.text = "";
        writer.client.send(writer.command);
      }
      await this.ring.settle(STEP_MS);
      for (const node of this.nodes) if (isAside(node)) this.steppedAside.add(node);
      states += isAside(watched) ? "a" : whyNotReady(watched) === undefined ? "r" : "u";
    }
    return states;
  }

  /** Returns the body of /readyz, and waits for it in virtual time. */
  async readyz(node: SimNode): Promise<string> {
    let response: Response | undefined;
    const { health, dispatcher } = node.served!;
    void reportReadiness({ health, state: dispatcher.state } as never).then((answer) => {
      response = answer;
    });
    while (response === undefined) await this.ring.settle(50);
    return (await response.text()).trim();
  }

  others(node: SimNode): SimNode[] {
    return this.nodes.filter((other) => other !== node);
  }

  /** Applies a fault to each direction between the members, and returns the function that ends it. */
  onLinks(
    senders: readonly SimNode[],
    receivers: readonly SimNode[],
    fault: "block" | { delayMs: number } | { bytesPerSecond: number },
  ): () => void {
    const { network } = this.ring;
    const link = new SharedLink();
    const apply = (isOn: boolean) => {
      for (const { host: from } of senders) {
        for (const { host: to } of receivers.filter(({ host }) => host !== from)) {
          if (fault === "block") network[isOn ? "block" : "unblock"](from, to);
          else if ("delayMs" in fault) network.delay(from, to, fault.delayMs * (isOn ? 1 : -1));
          else {
            link.bytesPerSecond = isOn ? fault.bytesPerSecond : Number.POSITIVE_INFINITY;
            network.route(from, to, link);
          }
        }
      }
    };
    apply(true);
    return () => apply(false);
  }
}
