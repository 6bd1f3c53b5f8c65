/**
 * Keeps the data of this member equal to that of the others. Runs the scans while this member
 * leads, and replaces its data with a copy when a comparison finds it wrong.
 */
import { LOG_VERSION } from "../../base/log-version.ts";
import { nodeOf } from "../../group/member-id.ts";
import { isVoter, membersOf } from "../../raft/configuration.ts";
import type { LogIndex, NodeId } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MemberParts } from "../member-parts.ts";
import { Comparisons, type Difference } from "./comparisons.ts";
import { Scans } from "./scans.ts";
import { databaseOf } from "./slice.ts";

export interface DataChecksParts
  extends Pick<MemberParts, "fullName" | "links" | "log" | "machine" | "runtime"> {
  readonly raft: Raft;
  /** The other members that are connected. */
  peers(): readonly NodeId[];
  /** Starts copying the state of another member. Returns false if a copy is already under way. */
  copyState(): boolean;
  /** Runs a task whose errors end the membership. */
  guard(task: () => void): void;
}

const DIFFERS = "The strict databases of this node differ from those of";
const ADVICE = "Check its memory, and report it with the logs of all members.";

export class DataChecks {
  readonly #parts: DataChecksParts;
  readonly #comparisons: Comparisons;
  /** Undefined unless this member leads. */
  #scans: Scans | undefined;
  /** The members with the right data, while the data here is known to be wrong. */
  #right: readonly NodeId[] | undefined;
  #isClosed = false;
  /** How often the data here was found wrong. */
  differences = 0;

  constructor(parts: DataChecksParts) {
    const { machine, raft, links, runtime, guard } = parts;
    const channel = `${parts.fullName}\ndigest`;
    this.#parts = parts;
    this.#comparisons = new Comparisons({
      machine,
      raft,
      now: () => runtime.monotonic(),
      send: (members, report) => {
        for (const id of members) links.send(nodeOf(id), channel, report);
        links.flush();
      },
      differs: (difference) => this.#differs(difference),
    });
    links.onPacket(channel, (from, report) => guard(() => this.#received(from, report)));
  }

  /** Whether the data here is known to be wrong, so that no client may use it. */
  get isWrong(): boolean {
    return this.#right !== undefined;
  }

  /** Slices that were found equal to the majority's. */
  get matches(): number {
    return this.#comparisons.matches;
  }

  /** How long the last full scan took, in ms. Undefined unless this member leads and has made one. */
  get fullScanMs(): number | undefined {
    return this.#scans?.fullScanMs;
  }

  /** Whether this member may copy the state of a node. */
  mayCopyFrom(node: string): boolean {
    return this.#right?.some((id) => nodeOf(id) === node) ?? true;
  }

  /**
   * To be called after each entry. `stampsDiffer` says that the digest of stamps in the entry was not
   * this member's. That digest cannot tell who is right, so it only counts at log version 1.
   */
  applied(index: LogIndex, stampsDiffer: boolean): void {
    this.#comparisons.applied();
    const { raft, copyState, log } = this.#parts;
    if (!stampsDiffer || this.#comparesContents || raft.role === "leader" || !copyState()) return;
    this.differences++;
    log.error(`${DIFFERS} the leader. This node copies them from another member. ${ADVICE}`, {
      entry: index,
    });
  }

  /** To be called when this member has applied other writes of scripts than the log has agreed on. */
  scriptsDiffer(index: LogIndex): void {
    const { peers, log } = this.#parts;
    if (this.isWrong || peers().length === 0) return;
    this.#right = peers();
    this.#comparisons.clear();
    log.warn(
      "This node has run a script whose writes were not committed, because another member took over. It copies the strict databases from another member.",
      { entry: index },
    );
  }

  /** To be called when another member's state has replaced the one here. */
  replaced(): void {
    this.#right = undefined;
    this.#comparisons.clear();
  }

  tick(): void {
    this.#comparisons.tick();
    this.#repair();
    const { machine, raft, runtime, guard } = this.#parts;
    if (raft.role !== "leader" || this.isWrong) {
      this.#stopScans();
      return;
    }
    this.#scans ??= new Scans({
      machine,
      runtime,
      guard,
      mayCompare: () =>
        this.#comparesContents &&
        raft.role === "leader" &&
        !this.isWrong &&
        machine.store !== undefined &&
        membersOf(raft.configuration).length > 1,
      compare: (slice) => this.#comparisons.start(slice),
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#stopScans();
  }

  /** Members of log version 1 do not compare contents. */
  get #comparesContents(): boolean {
    return this.#parts.machine.logVersion > LOG_VERSION.initial;
  }

  #received(node: string, report: Uint8Array): void {
    const from = this.#parts.peers().find((id) => nodeOf(id) === node);
    if (from === undefined || this.isWrong || this.#isClosed) return;
    this.#comparisons.received(from, report);
    this.#comparisons.applied();
  }

  #stopScans(): void {
    this.#scans?.stop();
    this.#scans = undefined;
  }

  #differs({ right, hasMajority, index, slice }: Difference): void {
    const { raft, log } = this.#parts;
    this.#right = right;
    this.#comparisons.clear();
    this.differences++;
    const stepsDown = raft.role === "leader" ? " stops leading and" : "";
    const what = hasMajority
      ? `${DIFFERS} the majority. This node${stepsDown} copies the majority's data.`
      : `${DIFFERS} the leader, and no majority of the voters has matching data. This node copies the leader's data, which may be wrong too.`;
    const [first, last] = [databaseOf(slice.first), databaseOf(slice.last)];
    log.error(`${what} ${ADVICE}`, {
      entry: index,
      databases: first === last ? `${first}` : `${first}-${last}`,
      matching: right.map(nodeOf).join(","),
    });
  }

  #repair(): void {
    if (this.#right === undefined) return;
    const { raft, peers, copyState } = this.#parts;
    const sources = peers().filter((id) => this.mayCopyFrom(nodeOf(id)));
    // The next scan finds the difference again, and compares with the members that are left.
    if (sources.length === 0) this.#right = undefined;
    else if (raft.role !== "leader") copyState();
    else if (!raft.isHandingOver) {
      const heir = sources.find((id) => isVoter(raft.configuration, id));
      if (heir === undefined) copyState();
      else raft.transfer(heir);
    }
  }
}
