/**
 * Counts the other members that have a client's last write, for WAIT and WAITAOF.
 *
 * The format of REQUEST_KIND.holds:
 *   request   u8    1 if the write must be on disk
 *             u64   Raft log index for a strict database, 0 for the ring, or ALL_ACKNOWLEDGED
 *             u16   in the ring: the index of the client's member
 *             u16   in the ring: the member to check. Another receiver forwards the request to it.
 *             u64   in the ring: the refusals of the member that forwards (RefusedWrites.count)
 *             u16*  in the ring: the lost members (see write-routes.ts)
 *   response  u8    1 if the member has all of the data
 *
 * Members up to release 0.4.0 neither send nor read the ring's fields, and answer only for themselves.
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import type { Runtime } from "../base/runtime.ts";
import type { CatchingUp } from "../ring/catch-up/catch-up-driver.ts";
import { placeName } from "../ring/placement/member.ts";
import type { Member, ReplicaSet } from "../ring/placement/topology.ts";
import { REQUEST_KIND, type RequestHandler, type RingPort } from "../ring/ring-api.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { ClientState } from "./client-state.ts";
import { WriteRoutes } from "./write-routes.ts";

export interface HoldersRing extends RingPort {
  readonly missedWrites: Pick<CatchingUp, "mayLackWritesOf" | "refusals">;
  /**
   * Returns false if every write that this node had for a member has been sent to it. `areRemote`
   * adds the writes that this node has copied from another datacenter.
   */
  mayOweWrites(member: Member, areRemote: boolean): boolean;
}

export interface WriteHoldersParts {
  readonly runtime: Runtime;
  readonly ring: HoldersRing;
  readonly executorOf: (set: ReplicaSet) => Member | undefined;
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

/** The body of a request. */
interface Question {
  readonly onDisk: boolean;
  readonly entry: number;
  readonly route?: { readonly origin: number; readonly target: number; readonly lost: number[] };
  readonly refusals?: number;
}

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
    const { ring, runtime, executorOf } = this.#parts;
    const strict = this.#parts.strict();
    const { self, members } = ring.topology;
    if (strict?.covers(session.database) === true) {
      const shards = strict.shards?.map.all;
      const entry = shards ? ALL_ACKNOWLEDGED : (strict.group.status?.applied ?? 0);
      const sets = shards?.map((one) => members.filter((m) => one.members.includes(placeName(m))));
      const holds: Holds = async (member, timeoutMs) =>
        this.#isReached(member) && this.#request(member, { onDisk, entry }, timeoutMs);
      return new ReplicaPoll(sets ?? [members], self, runtime, holds).begin(changed);
    }
    const written = ring.sets[session.writtenSet];
    const sets = written === undefined ? ring.sets : [written];
    const routes = new WriteRoutes({
      self,
      sets,
      executorOf,
      isReached: this.#isReached,
      confirm: ({ from, to, lost, isLast }, timeoutMs) => {
        const route = { origin: self.index, target: to.index, lost: lost.map((one) => one.index) };
        const question = { onDisk: onDisk && isLast, entry: 0, route };
        if (from !== self) return this.#request(from, question, timeoutMs);
        return ring.mayOweWrites(to, false)
          ? Promise.resolve(false)
          : this.#request(to, question, timeoutMs);
      },
    });
    const mayHold = (member: Member) => this.#isReached(member) && ring.isReadable(member);
    const holds: Holds = async (member, timeoutMs) =>
      mayHold(member) && (await routes.hasReached(member, timeoutMs)) && mayHold(member);
    return new ReplicaPoll(sets.map(membersOf), self, runtime, holds).begin(changed);
  }

  /** Returns true for a connected member, except for a Dynomite node, which cannot be asked. */
  readonly #isReached = (member: Member): boolean =>
    this.#parts.ring.isUp(member) && this.#parts.ring.dnode(member) === undefined;

  async #request(member: Member, question: Question, timeoutMs: number): Promise<boolean> {
    const body = encodeQuestion(question);
    try {
      const answer = await this.#parts.ring.request(member, REQUEST_KIND.holds, body, timeoutMs);
      return new FieldReader(answer).u8() === 1;
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      // Release 0.1.0 does not know the request, but it has applied the writes before it.
      return error.code === "UNKNOWN_KIND" && question.entry === 0 && !question.onDisk;
    }
  }

  /** Confirms a hop of a ring write, as the member at its start or at its end. */
  async #confirm(question: Question, link: number, deadline: number): Promise<boolean> {
    const { ring, runtime, persisted } = this.#parts;
    const { self, memberAt } = ring.topology;
    const { origin = link, target = self.index, lost = [] } = question.route ?? {};
    const isRemote = memberAt(origin)?.datacenter !== self.datacenter;
    if (target !== self.index) {
      const next = memberAt(target);
      if (next === undefined || ring.mayOweWrites(next, isRemote)) return false;
      const forwarded = { ...question, refusals: isRemote ? ring.missedWrites.refusals.count : 0 };
      return !ring.isUp(next) || this.#request(next, forwarded, deadline - runtime.monotonic());
    }
    // This member begins to copy the writes of a lost member only when it has lost that member too.
    if (lost.flatMap((index) => memberAt(index) ?? []).some(this.#isReached)) return false;
    if (isRemote && !(await this.#hasFetchedValues(deadline))) return false;
    if (ring.missedWrites.mayLackWritesOf([link, ...lost], isRemote)) return false;
    if (ring.missedWrites.refusals.mayLack(link, question.refusals)) return false;
    return !question.onDisk || (await persisted?.sync()) === true;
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
  readonly #answer: RequestHandler = async ({ link, body, deadline }) => {
    const { runtime } = this.#parts;
    const strict = this.#parts.strict();
    const question = decodeQuestion(body);
    const { onDisk, entry } = question;
    const answer = (holds: boolean) => new FieldWriter().u8(holds ? 1 : 0).done();
    if (entry === 0) return answer(await this.#confirm(question, link, deadline));
    if (entry === ALL_ACKNOWLEDGED && !(await strict?.isCaughtUp())) return answer(false);
    while (entry !== ALL_ACKNOWLEDGED && (strict?.group.status?.applied ?? 0) < entry) {
      if (runtime.monotonic() > deadline) return answer(false);
      await new Promise<void>((resolve) => runtime.after(PAUSE_MS, resolve));
    }
    await (onDisk ? strict!.disk?.sync() : undefined);
    return answer(!onDisk || strict!.disk !== undefined);
  };
}

function encodeQuestion({ onDisk, entry, route, refusals = 0 }: Question): Uint8Array {
  const writer = new FieldWriter().u8(onDisk ? 1 : 0).u64(BigInt(entry));
  if (route !== undefined) writer.u16(route.origin).u16(route.target).integer(refusals);
  for (const index of route?.lost ?? []) writer.u16(index);
  return writer.done();
}

function decodeQuestion(body: Uint8Array): Question {
  const reader = new FieldReader(body);
  const question = { onDisk: reader.u8() === 1, entry: Number(reader.u64()) };
  if (reader.isAtEnd) return question;
  const route = { origin: reader.u16(), target: reader.u16(), lost: [] as number[] };
  const refusals = reader.integer();
  while (!reader.isAtEnd) route.lost.push(reader.u16());
  return { ...question, route, refusals };
}

/** Asks a member whether it has the write. */
type Holds = (member: Member, timeoutMs: number) => Promise<boolean>;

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
