/**
 * How many other members hold what a client has written last: WAIT and WAITAOF.
 *
 *   REQUEST_KIND.holds   u8 1: on a disk, u64 entry of the log of strict databases, 0: the ring   answer: u8 1: all of it is there
 *
 * What is written in a ring goes over a link in front of the question. So whoever answers has it, unless this node still keeps writes for it.
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import type { Runtime } from "../base/runtime.ts";
import type { HintsView } from "../ring/hints/hints-view.ts";
import type { Member, ReplicaSet } from "../ring/placement/topology.ts";
import { REQUEST_KIND, type RequestHandler, type RingPort } from "../ring/ring-api.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { ClientState } from "./client-state.ts";

export interface WriteHoldersParts {
  readonly runtime: Runtime;
  readonly ring: RingPort & { readonly hints: HintsView };
  readonly strict: StrictKeyspace | undefined;
  readonly persisted: PersistedTable | undefined;
}

/** How long a member may take to answer, in ms. While the client waits it is asked again, and may take twice as long each time. */
const TIMEOUT_MS = 500;
const MAX_TIMEOUT_MS = 30_000;
/** Between two questions to a member that does not have it yet, in ms: the first time, and at most. */
const PAUSE_MS = 5;
const LONGEST_PAUSE_MS = 250;
const NOTHING = new Uint8Array(0);

export class WriteHolders {
  readonly #parts: WriteHoldersParts;

  constructor(parts: WriteHoldersParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.holds, (request) => this.#answer(request));
  }

  /** So many others hold it for certain, without asking them. */
  known({ database }: ClientState): number {
    const { strict } = this.#parts;
    return strict?.covers(database) === true ? (strict.group.status?.votes.needed ?? 1) - 1 : 0;
  }

  /** Begins to ask the others; `changed` is called after each answer. */
  ask(session: ClientState, onDisk: boolean, changed: () => void): Asking {
    const { ring, strict, runtime } = this.#parts;
    const { self, members } = ring.topology;
    if (strict?.covers(session.database) === true) {
      const entry = strict.group.status?.applied ?? 0;
      const holds: Holds = (member, waitLimitMs) => this.#holds(member, onDisk, entry, waitLimitMs);
      return new Asking([members], self, runtime, holds).begin(changed);
    }
    const written = ring.sets[session.writtenSet];
    const sets = (written === undefined ? ring.sets : [written]).map(membersOf);
    const holds: Holds = (member, waitLimitMs) => this.#holds(member, onDisk, 0, waitLimitMs);
    return new Asking(sets, self, runtime, holds).begin(changed);
  }

  async #holds(
    member: Member,
    onDisk: boolean,
    entry: number,
    waitLimitMs: number,
  ): Promise<boolean> {
    const { ring } = this.#parts;
    if (!ring.isUp(member) || ring.dnode(member) !== undefined) return false;
    const isOfRing = entry === 0;
    if (isOfRing && (!ring.isReadable(member) || ring.hints.waiting(member.index).hints !== 0)) {
      return false;
    }
    try {
      if (isOfRing) await this.#passOn(member, waitLimitMs);
      if (isOfRing && !onDisk) {
        await ring.request(member, REQUEST_KIND.newestStamp, NOTHING, waitLimitMs);
        return true;
      }
      const body = new FieldWriter()
        .u8(onDisk ? 1 : 0)
        .u64(BigInt(entry))
        .done();
      const answer = await ring.request(member, REQUEST_KIND.holds, body, waitLimitMs);
      return new FieldReader(answer).u8() === 1;
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  /** Another datacenter gets a write once, and passes it on: whoever may have got it has done so when it answers. */
  async #passOn({ datacenter }: Member, waitLimitMs: number): Promise<void> {
    const { ring } = this.#parts;
    const { self, members } = ring.topology;
    if (datacenter === self.datacenter) return;
    const near = members.filter((one) => one.datacenter === datacenter && ring.isUp(one));
    await Promise.allSettled(
      near.map((one) => ring.request(one, REQUEST_KIND.newestStamp, NOTHING, waitLimitMs)),
    );
  }

  /** Another member asks whether this one holds what its client has written. */
  readonly #answer: RequestHandler = async ({ body, deadline }) => {
    const { strict, persisted, runtime } = this.#parts;
    const reader = new FieldReader(body);
    const [onDisk, entry] = [reader.u8() === 1, Number(reader.u64())];
    const answer = (holds: boolean) => new FieldWriter().u8(holds ? 1 : 0).done();
    if (entry === 0) return answer(!onDisk || (await persisted?.sync()) === true);
    while ((strict?.group.status?.applied ?? 0) < entry) {
      if (runtime.monotonic() > deadline) return answer(false);
      await new Promise<void>((resolve) => runtime.after(PAUSE_MS, resolve));
    }
    await (onDisk ? strict!.disk?.sync() : undefined);
    return answer(!onDisk || strict!.disk !== undefined);
  };
}

/** Asks a member whether it does. */
type Holds = (member: Member, waitLimitMs: number) => Promise<boolean>;

/** Who holds what a client has written, as others tell one by one. */
export class Asking {
  readonly #sets: readonly (readonly Member[])[];
  readonly #self: Member;
  readonly #runtime: Pick<Runtime, "after">;
  readonly #holds: Holds;
  readonly #holders = new Set<Member>();
  readonly #unheard: Set<Member>;
  #isEnded = false;

  /** `sets`: the replicas of what was written; several where it may be any of them. */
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
    this.#unheard = new Set(sets.flat().filter((member) => member !== self));
  }

  begin(changed: () => void): this {
    for (const member of [...this.#unheard]) void this.#follow(member, changed);
    return this;
  }

  /** Others that hold it, as far as they have told. */
  get others(): number {
    const counts = this.#sets.map(
      (set) => set.filter((one) => one === this.#self || this.#holders.has(one)).length,
    );
    return Math.max(0, Math.min(...counts) - 1);
  }

  /** Whether each has answered, or cannot. */
  get isHeard(): boolean {
    return this.#unheard.size === 0;
  }

  end(): void {
    this.#isEnded = true;
  }

  async #follow(member: Member, changed: () => void): Promise<void> {
    let patience = TIMEOUT_MS;
    for (let pause = PAUSE_MS; !this.#isEnded; pause = Math.min(pause * 2, LONGEST_PAUSE_MS)) {
      const holds = await this.#holds(member, patience);
      patience = Math.min(patience * 2, MAX_TIMEOUT_MS);
      if (holds) this.#holders.add(member);
      this.#unheard.delete(member);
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
