/** One membership of an instance: it starts a node, runs it, and removes it when it has left. */
import { messageOf } from "../base/errors.ts";
import type { TopologyDocument } from "../cluster/membership/document.ts";
import type { PersistedTopology } from "../cluster/membership/persisted.ts";
import { MemberLoop, type Observed } from "./member-loop.ts";
import type { AutopilotParts, Owner, OwnerStart } from "./parts.ts";
import type { MemberView } from "./report.ts";

export const memberIdOf = ({ document, self }: PersistedTopology): string =>
  document.members.find(({ index }) => index === self)!.id;

export const hasMember = ({ members }: TopologyDocument, id: string): boolean =>
  members.some((member) => member.id === id);

/** Why a node stops. After "closed", it is still a member, and its data directory stays. */
type Ending = "left" | "stale" | "closed";

export class LocalMember<Node extends Owner> {
  readonly id: string;
  /** Resolves when the node has closed, to the reason if it has failed. Never rejects. */
  readonly ended: Promise<string | undefined>;
  /** True once the data directory has been emptied. */
  isDiscarded = false;
  /** True if the node sets only its old table aside, and must start again as the same member. */
  isRefilling = false;
  /** True if the member was removed while it was joining. */
  wasCancelled = false;
  readonly #parts: AutopilotParts<Node>;
  readonly #changed: () => void;
  #running: { readonly node: Node; readonly loop: MemberLoop } | undefined;
  #ending: Ending | undefined;
  /** True once other members have this member's data and votes. */
  #hasHandedOver = false;
  #onEnding = () => {};
  #onClose = () => {};

  /** `changed` is called when the node has started, and before its clients are drained. */
  constructor(parts: AutopilotParts<Node>, id: string, start: OwnerStart, changed: () => void) {
    this.id = id;
    this.#parts = parts;
    this.#changed = changed;
    this.ended = this.#run(start).then(() => undefined, messageOf);
  }

  /** The node, while it accepts clients. */
  get owner(): Node | undefined {
    const isServing = this.#ending === undefined && this.#running?.loop.hasStarted === true;
    return isServing ? this.#running!.node : undefined;
  }

  get loop(): MemberLoop | undefined {
    return this.#running?.loop;
  }

  /** True if the cluster no longer needs this member's data. */
  get hasLeft(): boolean {
    return this.#hasHandedOver || this.#ending === "left" || this.#ending === "stale";
  }

  get view(): MemberView | undefined {
    return this.loop && { ...this.loop.view, isServing: this.owner !== undefined };
  }

  /** `newest` is the newest document that any instance of the cluster has reported. */
  tick(observed: Observed, newest: TopologyDocument): void {
    if (this.#running === undefined) return;
    const { node, loop } = this.#running;
    const { isClosed, rollback } = node.served.node.ring!;
    this.isRefilling = rollback.verdict?.refillsSince !== undefined;
    if (isClosed) this.#end(rollback.verdict?.mayReplace && !this.isRefilling ? "stale" : "closed");
    else if (hasMember(newest, this.id)) {
      loop.tick(observed);
      if (this.#hasHandedOver) this.#leave(node, true);
    } else this.#leave(node, false);
  }

  /** Closes the node without a handover. */
  async close(): Promise<void> {
    this.#end("closed");
    this.#onClose();
    await this.ended;
  }

  /** With `mayWait`, an owner that has handed over serves its clients until a successor does. */
  #leave({ served }: Node, mayWait: boolean): void {
    const { keeper, topology } = served.node.ring!;
    const { step, comes, goes } = keeper.document.change ?? {};
    this.wasCancelled = comes?.includes(topology.self.index) === true;
    this.#hasHandedOver ||= step === "settling" && goes!.includes(topology.self.index);
    const isNeeded = this.owner !== undefined && !this.loop!.hasServingSuccessor;
    if (mayWait && isNeeded) return;
    this.#end(topology.self.tokens.length === 0 ? "left" : "stale");
  }

  #end(ending: Ending): void {
    this.#ending ??= this.#hasHandedOver ? "left" : ending;
    this.#onEnding();
  }

  async #run(start: OwnerStart): Promise<void> {
    const ending = new Promise<void>((resolve) => {
      this.#onEnding = resolve;
    });
    const closing = new Promise<void>((resolve) => {
      this.#onClose = resolve;
    });
    const node = await this.#start(start);
    const { ring, traps } = node.served.node;
    try {
      this.#running = { node, loop: new MemberLoop(this.#parts, node.served) };
      ring!.keeper.onLeave(() => this.#leave(node, !ring!.keeper.isOut));
      this.#changed();
      await ending;
      this.#changed();
      const { verdict } = ring!.rollback;
      if (ring!.isClosed && !verdict?.mayReplace) {
        throw traps.failure ?? verdict?.error ?? new Error("the node was shut down");
      }
      await node.drain();
      if (this.#ending === "left") await Promise.race([ring!.keeper.letGo(), closing]);
    } finally {
      this.#running = undefined;
      await node.close();
    }
    if (this.#ending !== "closed") await this.#discard(this.#ending!);
  }

  async #start(start: OwnerStart): Promise<Node> {
    try {
      return await this.#parts.host.start(start);
    } catch (error) {
      // A promoted standby has acknowledged nothing yet.
      if (start.joined?.topology.document.change !== undefined) await this.#discard("left");
      throw error;
    }
  }

  async #discard(why: "left" | "stale"): Promise<void> {
    await this.#parts.host.discard(why);
    this.isDiscarded = true;
  }
}
