/**
 * A machine of a group on a node that is no member. It runs here, over the state and the commands that a member sends, so reading it costs
 * nobody else anything. It never goes back: over another connection it goes on from where it is, or gets a later state.
 */
import { callEach } from "../base/call-each.ts";
import type { Runtime } from "../base/runtime.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import { GroupError, type GroupErrorCode } from "../group/error.ts";
import type { Done, Hosted, HostedEvent, WaitOptions } from "../group/hosted.ts";
import { type Machine, type MachineIdentity, type MachineKind, stepsOf } from "../group/machine.ts";
import type { FeedMessage } from "../group/observers/messages.ts";
import type { Followed } from "../group/observers/observer.ts";
import { type Step, type Version, versionBefore, versionsOfLast } from "../group/version.ts";
import { type LogIndex, type Position, START } from "../raft/position.ts";
import { RemoteRequests, type RemoteRequestsParts } from "./remote-requests.ts";

export interface RemoteIdentity extends MachineIdentity {
  /** Full name of its group; undefined: the default one. */
  readonly group?: string | undefined;
}

export interface RemoteMachineParts<M extends Machine> {
  readonly kind: MachineKind<M>;
  readonly identity: RemoteIdentity;
  readonly runtime: Pick<Runtime, "monotonic" | "randomBytes">;
  readonly send: RemoteRequestsParts["send"];
}

export class RemoteMachine<M extends Machine = Machine> implements Hosted<M> {
  readonly identity: RemoteIdentity;
  readonly #kind: MachineKind<M>;
  readonly #requests: RemoteRequests;
  readonly #listeners = new Set<(event: HostedEvent) => void>();
  /** Resolves when it is here. */
  readonly #whenHere: Promise<void>;
  #isHere: () => void = () => {};
  #isRefused: (error: Error) => void = () => {};
  /** Who waits for that. */
  #opening = 0;
  #machine: M | undefined;
  /** The group that it is of. */
  #origin = "";
  #at: Position = START;
  #isOnline = false;
  #isClosed = false;
  /** What was done last. */
  #entry: { readonly index: LogIndex; readonly steps: readonly Step[] } | undefined;
  /** Of a state that has come in part. */
  #stateParts: Uint8Array[] = [];

  constructor({ kind, identity, runtime, send }: RemoteMachineParts<M>) {
    this.identity = identity;
    this.#kind = kind;
    this.#requests = new RemoteRequests({ runtime, send, version: () => this.version });
    this.#whenHere = new Promise((resolve, reject) => {
      this.#isHere = resolve;
      this.#isRefused = reject;
    });
    this.#whenHere.catch(() => undefined);
  }

  // ---- For programs --------------------------------------------------------------------------------------------------

  /** Resolves when it can be used. Rejects with what a member has refused it for, or the signal's reason. */
  async opened({ signal }: WaitOptions): Promise<this> {
    this.#opening++;
    try {
      await unlessAborted(this.#whenHere, signal);
      return this;
    } finally {
      this.#opening--;
    }
  }

  get machine(): M {
    return this.#machine!;
  }

  get version(): LogIndex {
    return this.#at.index;
  }

  get isOnline(): boolean {
    return this.#isOnline;
  }

  propose(command: Uint8Array, options?: WaitOptions): Promise<Done> {
    return this.#requests.propose(command, options);
  }

  catchUp(options?: WaitOptions): Promise<void> {
    return this.#requests.catchUp(options);
  }

  watch(listener: (event: HostedEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  // ---- For the connection --------------------------------------------------------------------------------------------

  /** Whether somebody here waits for it or watches it. */
  get isUsed(): boolean {
    return this.#opening > 0 || this.#listeners.size > 0;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Where a member is to go on; undefined: nothing of it is here. */
  get followed(): Followed | undefined {
    return this.#machine && { origin: this.#origin, at: this.#at };
  }

  /** Throws RingletError where a member has sent what cannot be. */
  received(message: FeedMessage): void {
    switch (message.type) {
      case "opened":
        this.#origin = message.origin;
        this.#requests.open(message);
        return;
      case "part":
        // A view of something larger.
        this.#stateParts.push(message.bytes.slice());
        return;
      case "state":
        this.#takeState(message.at);
        return;
      case "applied":
        this.#apply(message.at, message.commands);
        return;
      case "reached":
        this.#reach(message.at);
        this.#setOnline(message.isOnline);
        this.#tell({ type: "applied" });
        return;
      case "ended":
        this.close(new GroupError(message.code as GroupErrorCode, message.reason, message.outcome));
        return;
      case "answered":
        this.#requests.answered(message, this.#versionsOf(message));
        return;
      default:
        this.#requests.received(message);
    }
  }

  disconnected(): void {
    this.#stateParts = [];
    this.#requests.disconnected();
    this.#setOnline(false);
  }

  tick(): void {
    this.#requests.tick();
  }

  /** Nothing more comes. `error`: what those are told who wait for it. */
  close(error: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#isRefused(error);
    this.#requests.close();
    this.#tell({ type: "closed" });
  }

  #takeState(at: Position): void {
    const parts = this.#stateParts;
    this.#stateParts = [];
    const machine = this.#kind.make(parts, at.index);
    this.#reach(at, () => {
      this.#machine = machine;
      this.#entry = undefined;
    });
    this.#isHere();
    this.#tell({ type: "replaced" });
  }

  #apply(at: Position, commands: readonly Uint8Array[]): void {
    this.#reach(at, () => {
      const machine = this.#machine;
      if (machine === undefined) return;
      const steps = commands.map((command): Step => {
        const before = stepsOf(machine);
        machine.apply(command, at.index);
        return { machine, before, after: stepsOf(machine) };
      });
      this.#entry = { index: at.index, steps };
    });
    this.#tell({ type: "applied" });
  }

  /** Answers follow the entry that they are about, or a state that has it. */
  #versionsOf({
    version,
    answers,
  }: Extract<FeedMessage, { type: "answered" }>): readonly Version[] {
    const { length } = answers;
    if (this.#entry?.index === version) return versionsOfLast(version, length, this.#entry.steps);
    const changedAt = this.#machine?.changedAt || version;
    return answers.map((_, at) => versionBefore(changedAt, at, length));
  }

  /** Does `change`, which brings the machine there; what a member sends of an earlier place is never shown. */
  #reach(at: Position, change?: () => void): void {
    if (at.index < this.#at.index) {
      throw new GroupError(
        "GROUP_BAD_STATE",
        `a member has sent an older state (entry ${at.index}) than this program has (entry ${this.#at.index}): nothing was changed`,
      );
    }
    change?.();
    this.#at = at;
    this.#requests.reached();
  }

  #setOnline(isOnline: boolean): void {
    if (isOnline === this.#isOnline) return;
    this.#isOnline = isOnline;
    this.#tell({ type: isOnline ? "online" : "offline" });
  }

  #tell(event: HostedEvent): void {
    callEach(this.#listeners, event);
  }
}
