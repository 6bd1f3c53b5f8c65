/**
 * Counts the other members that have a client's last write, for WAIT and WAITAOF.
 *
 * The format of REQUEST_KIND.holds:
 *   request   u8    1 if the write must be on disk
 *             u64   Raft log index for a strict database, 0 for the ring, or ALL_ACKNOWLEDGED
 *   response  u8    1 if the member has all of the data
 *
 * In a ring, the write travels over the same link before this request. A member that responds
 * therefore has the write, unless this node still holds hints for that member, or a member of its
 * datacenter is still fetching a value that the write has omitted.
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import type { Runtime } from "../base/runtime.ts";
import type { HintsView } from "../ring/hints/hints-view.ts";
import { placeName } from "../ring/placement/member.ts";
import type { Member, ReplicaSet } from "../ring/placement/topology.ts";
import { REQUEST_KIND, type RequestHandler, type RingPort } from "../ring/ring-api.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { ClientState } from "./client-state.ts";

export interface WriteHoldersParts {
  readonly runtime: Runtime;
  readonly ring: RingPort & { readonly hints: HintsView };
  readonly strict: () => StrictKeyspace | undefined;
  readonly persisted: PersistedTable | undefined;
}

/** The initial timeout for a member's response, in ms. It doubles with each retry. */
const TIMEOUT_MS = 500;
const MAX_TIMEOUT_MS = 30_000;
/** The initial and the maximum delay in ms before retrying a member that lacks the write. */
const PAUSE_MS = 5;
const LONGEST_PAUSE_MS = 250;
/** Stands for all writes that the receiver's shard has acknowledged. Each shard has its own log. */
const ALL_ACKNOWLEDGED = Number.MAX_SAFE_INTEGER;
const NOTHING = new Uint8Array(0);

export class WriteHolders {
  readonly #parts: WriteHoldersParts;

  constructor(parts: WriteHoldersParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.holds, (request) => this.#answer(request));
  }

  /** Returns the number of other members that are known to have the write without asking them. */
  known({ database }: ClientState): number {
    const strict = this.#parts.strict();
    // The writes may have gone to any shard, whose number of voters this member does not know.
    if (strict?.covers(database) !== true || strict.shards !== undefined) return 0;
    return (strict.group.status?.votes.needed ?? 1) - 1;
  }

  /** Starts polling the other members. `changed` is called after each response. */
  ask(session: ClientState, onDisk: boolean, changed: () => void): ReplicaPoll {
    const { ring, runtime } = this.#parts;
    const strict = this.#parts.strict();
    const { self, members } = ring.topology;
    if (strict?.covers(session.database) === true) {
      const shards = strict.shards?.map.all;
      const entry = shards ? ALL_ACKNOWLEDGED : (strict.group.status?.applied ?? 0);
      const sets = shards?.map((one) => members.filter((m) => one.members.includes(placeName(m))));
      const holds: Holds = (member, waitLimitMs) => this.#holds(member, onDisk, entry, waitLimitMs);
      return new ReplicaPoll(sets ?? [members], self, runtime, holds).begin(changed);
    }
    const written = ring.sets[session.writtenSet];
    const sets = written === undefined ? ring.sets : [written];
    const owners = new Set(
      sets.flatMap((set) => [...membersOf(set), ...(set.beside?.flat() ?? [])]),
    );
    const holds: Holds = (member, waitLimitMs) =>
      this.#holds(member, onDisk, 0, waitLimitMs, owners);
    return new ReplicaPoll(sets.map(membersOf), self, runtime, holds).begin(changed);
  }

  /** `owners` are the members that may have been sent the write. Strict databases omit them. */
  async #holds(
    member: Member,
    onDisk: boolean,
    entry: number,
    waitLimitMs: number,
    owners?: ReadonlySet<Member>,
  ): Promise<boolean> {
    const { ring } = this.#parts;
    if (!ring.isUp(member) || ring.dnode(member) !== undefined) return false;
    const isOfRing = entry === 0;
    if (isOfRing && (!ring.isReadable(member) || ring.hints.waiting(member.index).hints !== 0)) {
      return false;
    }
    try {
      if (isOfRing && !(await this.#passOn(member, waitLimitMs, owners))) return false;
      if (isOfRing && !onDisk) {
        await ring.request(member, REQUEST_KIND.newestStamp, NOTHING, waitLimitMs);
        return true;
      }
      return await this.#request(member, onDisk, entry, waitLimitMs);
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  async #request(
    member: Member,
    onDisk: boolean,
    entry: number,
    waitLimitMs: number,
  ): Promise<boolean> {
    const body = new FieldWriter()
      .u8(onDisk ? 1 : 0)
      .u64(BigInt(entry))
      .done();
    const answer = await this.#parts.ring.request(member, REQUEST_KIND.holds, body, waitLimitMs);
    return new FieldReader(answer).u8() === 1;
  }

  /**
   * Waits until the write has been forwarded within a remote datacenter. Only one member there
   * receives the write, and that member forwards it before responding to a later request. Returns
   * false if a member is still fetching omitted values, or if an owner has not answered in time.
   */
  async #passOn(
    { datacenter }: Member,
    waitLimitMs: number,
    owners: ReadonlySet<Member> | undefined,
  ): Promise<boolean> {
    const { ring } = this.#parts;
    const { self, members } = ring.topology;
    if (datacenter === self.datacenter) return true;
    const near = members.filter((one) => one.datacenter === datacenter && ring.isUp(one));
    const answers = await Promise.allSettled(
      near.map((one) => this.#request(one, false, 0, waitLimitMs)),
    );
    return answers.every((answer, i) => {
      if (answer.status === "fulfilled") return answer.value;
      return answer.reason.code !== "DEADLINE" || !owners?.has(near[i]!);
    });
  }

  /** Waits for the omitted values that are being fetched. Returns false on a failure or a timeout. */
  async #hasFetchedValues(deadline: number): Promise<boolean> {
    const { ring, runtime } = this.#parts;
    const fetched = ring.whenValuesFetched?.();
    if (fetched === undefined) return true;
    return new Promise((resolve) => {
      // The other half of the time is left for the request and the response to travel.
      const timer = runtime.after((deadline - runtime.monotonic()) / 2, () => resolve(false));
      void fetched.then((isComplete) => {
        timer.cancel();
        resolve(isComplete);
      });
    });
  }

  /** Replies to another member that asks whether this member has a write. */
  readonly #answer: RequestHandler = async ({ body, deadline }) => {
    const { persisted, runtime } = this.#parts;
    const strict = this.#parts.strict();
    const reader = new FieldReader(body);
    const [onDisk, entry] = [reader.u8() === 1, Number(reader.u64())];
    const answer = (holds: boolean) => new FieldWriter().u8(holds ? 1 : 0).done();
    if (entry === 0 && !(await this.#hasFetchedValues(deadline))) return answer(false);
    if (entry === 0) return answer(!onDisk || (await persisted?.sync()) === true);
    if (entry === ALL_ACKNOWLEDGED && !(await strict?.isCaughtUp())) return answer(false);
    while (entry !== ALL_ACKNOWLEDGED && (strict?.group.status?.applied ?? 0) < entry) {
      if (runtime.monotonic() > deadline) return answer(false);
      await new Promise<void>((resolve) => runtime.after(PAUSE_MS, resolve));
    }
    await (onDisk ? strict!.disk?.sync() : undefined);
    return answer(!onDisk || strict!.disk !== undefined);
  };
}

/** Asks a member whether it has the write. */
type Holds = (member: Member, waitLimitMs: number) => Promise<boolean>;

/** Polls the replicas of a write and tracks which of them have it. */
export class ReplicaPoll {
  readonly #sets: readonly (readonly Member[])[];
  readonly #self: Member;
  readonly #runtime: Pick<Runtime, "after">;
  readonly #holds: Holds;
  readonly #holders = new Set<Member>();
  readonly #pending: Set<Member>;
  #isEnded = false;

  /** `sets` holds the replica set of the write, or all possible sets if it is unknown. */
  constructor(
    sets: readonly (readonly Member[])[],
    self: Member,
    runtime: Pick<Runtime, "after">,
    holds: Holds,
  ) {
    this.#sets = sets;
    this.#self = self;
    this.#runtime = runtime;
    this.#holds = holds;
    this.#pending = new Set(sets.flat().filter((member) => member !== self));
  }

  begin(changed: () => void): this {
    for (const member of [...this.#pending]) void this.#follow(member, changed);
    return this;
  }

  /** The number of other members that have confirmed the write so far. */
  get others(): number {
    const counts = this.#sets.map(
      (set) => set.filter((one) => one === this.#self || this.#holders.has(one)).length,
    );
    return Math.max(0, Math.min(...counts) - 1);
  }

  /** True once every member has responded or failed at least once. */
  get hasAllResponses(): boolean {
    return this.#pending.size === 0;
  }

  end(): void {
    this.#isEnded = true;
  }

  async #follow(member: Member, changed: () => void): Promise<void> {
    let timeoutMs = TIMEOUT_MS;
    for (let pause = PAUSE_MS; !this.#isEnded; pause = Math.min(pause * 2, LONGEST_PAUSE_MS)) {
      const holds = await this.#holds(member, timeoutMs);
      timeoutMs = Math.min(timeoutMs * 2, MAX_TIMEOUT_MS);
      if (holds) this.#holders.add(member);
      this.#pending.delete(member);
      if (this.#isEnded) return;
      changed();
      if (holds) return;
      await new Promise<void>((resolve) => this.#runtime.after(pause, resolve));
    }
  }
}

const membersOf = ({ local, remote }: ReplicaSet): readonly Member[] => [
  ...local,
  ...remote.flat(),
];
