/** Opens the state machines of a group for applications that run on a member. */
import { holding } from "../../base/holding.ts";
import type { LogIndex } from "../../raft/position.ts";
import { GroupError } from "../error.ts";
import type { Group } from "../group.ts";
import type { Done, Hosted, HostedEvent, MachineHost, WaitOptions } from "./hosted.ts";
import type { Machine, MachineIdentity, MachineKind } from "./machine.ts";
import { DIRECTORY, decodeOpened, encodeOpen, type Opened } from "./state.ts";

export class GroupMachines implements MachineHost {
  readonly #group: Group;

  constructor(group: Group) {
    this.#group = group;
  }

  get unavailableReason(): string | undefined {
    return this.#group.refusal ?? this.#group.unavailableReason;
  }

  async open<M extends Machine>(
    kind: MachineKind<M>,
    { name, type }: Omit<MachineIdentity, "kind">,
    options: WaitOptions = {},
  ): Promise<Hosted<M>> {
    const number = await this.numberOf({ name, kind: kind.name, type }, options);
    return new HostedMachine<M>(this.#group, number);
  }

  /**
   * Returns a machine's number within its group, and creates the machine if necessary. Rejects like
   * open().
   */
  async numberOf(wanted: MachineIdentity, options: WaitOptions = {}): Promise<number> {
    const { name, kind } = wanted;
    const known = this.#group.state.opened(name);
    if (known !== undefined) return numberIn(known, wanted);
    if (!this.#group.state.knows(kind)) {
      throw new GroupError(
        "GROUP_UNKNOWN_KIND",
        `the collection ${name} was not created: the kind ${kind} is unknown; nothing was changed`,
      );
    }
    const { maxMachines, state } = this.#group;
    if (state.machines.length >= maxMachines) {
      throw new GroupError(
        "GROUP_FULL",
        `${name} was not created: the group has ${state.machines.length} collections, and this node's limit is ${maxMachines} (groupMaxCollections)`,
      );
    }
    const proposed = this.#proposeWithRetries(encodeOpen(wanted), options);
    const { answer } = await holding(this.#group, proposed);
    return numberIn(decodeOpened(answer), wanted);
  }

  /**
   * Proposes an open command. Opening is idempotent, so this retries for as long as the caller
   * waits.
   */
  async #proposeWithRetries(command: Uint8Array, options: WaitOptions): Promise<Done> {
    for (;;) {
      try {
        return await this.#group.propose({ machine: DIRECTORY, command }, options);
      } catch (error) {
        const isForNow =
          error instanceof GroupError &&
          ["GROUP_OFFLINE", "GROUP_OUTCOME_UNKNOWN", "GROUP_BUSY"].includes(error.code);
        if (!isForNow) throw error;
        const { refusal } = this.#group;
        if (refusal === undefined) continue;
        throw new GroupError("GROUP_REFUSED", `${refusal}; nothing was opened`);
      }
    }
  }
}

class HostedMachine<M extends Machine> implements Hosted<M> {
  readonly #group: Group;
  readonly #number: number;

  constructor(group: Group, number: number) {
    this.#group = group;
    this.#number = number;
  }

  get machine(): M {
    return this.#group.state.machineOf(this.#number) as M;
  }

  get version(): LogIndex {
    return this.#group.version;
  }

  get isOnline(): boolean {
    return this.#group.isOnline;
  }

  get holdProcess(): Group["holdProcess"] {
    return this.#group.holdProcess;
  }

  propose(command: Uint8Array, options?: WaitOptions): Promise<Done> {
    return holding(this, this.#group.propose({ machine: this.#number, command }, options));
  }

  catchUp(options?: WaitOptions): Promise<void> {
    return holding(this, this.#group.catchUp(options));
  }

  watch(listener: (event: HostedEvent) => void): () => void {
    return this.#group.watch((event) => {
      if (event.type !== "leader") listener(event);
    });
  }
}

/**
 * Returns the machine's number. Throws GROUP_TYPE_MISMATCH if its kind or type differs from
 * `wanted`.
 */
function numberIn({ number, identity }: Opened, wanted: MachineIdentity): number {
  if (identity.kind === wanted.kind && identity.type === wanted.type) return number;
  throw new GroupError(
    "GROUP_TYPE_MISMATCH",
    `${wanted.name} exists as ${describe(identity)}, and cannot be opened as ${describe(wanted)}; nothing was changed. Open it with its existing type, or use another name`,
  );
}

const describe = ({ kind, type }: MachineIdentity): string =>
  type === "" ? kind : `${kind} of ${type}`;
