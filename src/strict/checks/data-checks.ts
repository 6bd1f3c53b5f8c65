/**
 * Detects and repairs differences between this member's data and that of the other members. Runs
 * the scans while this member is the leader, and copies another member's state when a comparison
 * finds the local data wrong.
 */
import { LOG_VERSION } from "../../base/log-version.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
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
  /** Returns the other members that are connected. */
  peers(): readonly NodeId[];
  /** See OwnMember.transfer(). */
  transfer(to: NodeId, reason: string): void;
  /** Starts copying the state of another member. Returns false if a copy is already in progress. */
  copyState(): boolean;
  /** Runs a task. If the task throws, this member leaves the group. */
  guard(task: () => void): void;
}

const DIFFERS = "The strict databases of this node differ from those of";
const ADVICE = "Check this machine's memory, and report the problem with the logs of all members.";

export class DataChecks {
  readonly #parts: DataChecksParts;
  readonly #comparisons: Comparisons;
  /** Undefined unless this member is the leader. */
  #scans: Scans | undefined;
  /** The members with correct data. Set only while the local data is known to be wrong. */
  #right: readonly NodeId[] | undefined;
  #isClosed = false;
  /** The number of times that the local data was found to be wrong. */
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

  /** Whether the local data is known to be wrong, in which case no client may use it. */
  get isWrong(): boolean {
    return this.#right !== undefined;
  }

  /** The number of slices that matched the majority's. */
  get matches(): number {
    return this.#comparisons.matches;
  }

  /**
   * The duration of the last full scan in ms. Undefined unless this leader has completed a scan.
   */
  get fullScanMs(): number | undefined {
    return this.#scans?.fullScanMs;
  }

  /** Returns true if this member may copy the state of `node`. */
  mayCopyFrom(node: string): boolean {
    return this.#right?.some((id) => nodeOf(id) === node) ?? true;
  }

  /**
   * Must be called after each entry. `stampsDiffer` is true if the stamp digest in the entry
   * differs from this member's. That digest cannot show which member is right, so it is used only
   * in log version 1.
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

  /** Called when this member has applied script writes that differ from the committed outcome. */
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

  /** Called when another member's state has replaced the local state. */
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

  /** Contents are compared only from log version 2 on. */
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
    const { raft, peers, copyState, transfer } = this.#parts;
    const sources = peers().filter((id) => this.mayCopyFrom(nodeOf(id)));
    // Without a source, give up. The next scan compares with the remaining members.
    if (sources.length === 0) this.#right = undefined;
    else if (raft.role !== "leader") copyState();
    else if (!raft.isHandingOver) {
      const transferTarget = sources.find((id) => isVoter(raft.configuration, id));
      if (transferTarget === undefined) copyState();
      else transfer(transferTarget, "the data of the previous leader differs from the majority's");
    }
  }
}
