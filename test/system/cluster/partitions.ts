// Starts a cluster whose links all pass through proxies, so that a test can partition it.
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import type { Cluster, Place } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { startEither } from "./in-process.ts";

const HOST = "127.0.0.1";

interface Link {
  readonly socket: Socket;
  /** The index of the member that accepted the link, and of the member that dialled once it is known. */
  readonly ends: number[];
}

export class PartitionedCluster {
  #cluster: Cluster | undefined;
  readonly #racks: readonly string[];
  readonly #links = new Set<Link>();
  /** The members that are cut off from the others. */
  #side: readonly number[] = [];
  /** The two members whose link is cut. */
  #pair: readonly number[] = [];
  /** The member whose input is held back, the writes that wait for it, and what it has sent since. */
  #held: { readonly member: number; readonly writes: (() => void)[]; sent: string } | undefined;
  /** The arguments of beforeDelivery(), until its text is sent. */
  #trigger: { readonly text: string; readonly action: () => void } | undefined;

  private constructor(racks: readonly string[]) {
    this.#racks = racks;
  }

  /**
   * Starts the members and waits until all are linked. Each must have a rack of its own.
   * With `processes`, only those members are processes (see startInProcess()).
   */
  static async start(
    places: readonly Place[],
    flags: readonly string[],
    flagsOf: (index: number) => readonly string[] = () => [],
    processes?: readonly number[],
  ): Promise<PartitionedCluster> {
    const partitioned = new PartitionedCluster(places.map(({ rack }) => rack));
    const proxyOf = (member: number, port: number) => partitioned.#listen(member, port);
    partitioned.#cluster = await startEither({ places, flags, flagsOf, proxyOf, processes });
    await partitioned.heal();
    return partitioned;
  }

  get cluster(): Cluster {
    return this.#cluster!;
  }

  /** Silently drops all traffic between `side` and the other members, and waits until both notice. */
  async partition(side: readonly number[]): Promise<void> {
    this.#side = side;
    await this.#untilNoticed();
  }

  /** Silently drops all traffic between two members. */
  cutLink(one: number, other: number): void {
    this.#pair = [one, other];
  }

  /** Ends the partition or the cut, and waits until all members are linked and ready. */
  async heal(): Promise<void> {
    for (const link of this.#links) if (this.#isCut(link.ends)) link.socket.destroy();
    this.#side = [];
    this.#pair = [];
    await this.#untilNoticed();
    for (const member of this.cluster.members) await member.ready();
  }

  /** Delays everything that is sent to a member, without closing its links. */
  holdBack(member: number): { hasSent(text: string): boolean; release(): void } {
    const held = { member, writes: [] as (() => void)[], sent: "" };
    this.#held = held;
    return {
      hasSent: (text) => held.sent.includes(text),
      release: () => {
        this.#held = undefined;
        for (const write of held.writes) write();
      },
    };
  }

  /** Runs `action` once, after a member has sent `text` and before another member receives it. */
  beforeDelivery(text: string, action: () => void): void {
    this.#trigger = { text, action };
  }

  #isCut(ends: readonly number[]): boolean {
    if (ends.length === 2 && ends.every((end) => this.#pair.includes(end))) return true;
    return new Set(ends.map((end) => this.#side.includes(end))).size > 1;
  }

  async #untilNoticed(): Promise<void> {
    for (const [i, member] of this.cluster.members.entries()) {
      const isRight = async () => {
        const { members }: RingDescription = JSON.parse(await member.page("/ring"));
        return members.every(({ rack, state }) => {
          const other = this.#racks.indexOf(rack);
          return other === i || (state === "up") !== this.#isCut([i, other]);
        });
      };
      await until(isRight, () => `a member has a wrong view of the others:\n${member.log}`);
    }
  }

  /** Starts the proxy in front of a member, and returns its port. */
  async #listen(member: number, port: number): Promise<number> {
    const server = createServer({ noDelay: true }, (socket) => this.#forward(socket, member, port));
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
    onTestFinished(() => {
      for (const { socket } of this.#links) socket.destroy();
      server.close();
    });
    return (server.address() as AddressInfo).port;
  }

  #forward(socket: Socket, member: number, port: number): void {
    const link: Link = { socket, ends: [member] };
    const { ends } = link;
    const target = connect({ host: HOST, port, noDelay: true });
    this.#links.add(link);
    socket.on("data", (bytes: Buffer) => {
      if (ends.length > 1) return;
      // The member that dials names its rack in its hello, before the link is established.
      const dialler = this.#racks.findIndex((rack) => bytes.includes(`"${rack}"`));
      if (dialler >= 0) ends.push(dialler);
    });
    for (const [from, to] of [
      [socket, target],
      [target, socket],
    ] as const) {
      from.on("data", (bytes: Buffer) => {
        if (this.#isCut(ends)) return;
        const trigger = this.#trigger;
        if (trigger !== undefined && bytes.includes(trigger.text)) {
          this.#trigger = undefined;
          trigger.action();
        }
        const [sender, receiver] = to === target ? [ends[1], ends[0]] : ends;
        const held = this.#held;
        if (held !== undefined && sender === held.member) held.sent += bytes.toString("latin1");
        if (held !== undefined && receiver === held.member) held.writes.push(() => to.write(bytes));
        else to.write(bytes);
      });
      from.on("error", () => {});
      from.on("close", () => {
        this.#links.delete(link);
        to.destroy();
      });
    }
  }
}
