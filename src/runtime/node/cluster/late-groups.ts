/**
 * Lazy Raft groups for an in-memory standalone node. Their code is loaded when the application or a
 * client first uses a group.
 */
import { type GroupChoice, GroupDefinition } from "../../../group/definition.ts";
import { GroupError } from "../../../group/error.ts";
import type { Group } from "../../../group/group.ts";
import type { Groups, GroupsOfNode } from "../../../group/groups.ts";
import type { MachineHost } from "../../../group/state/hosted.ts";

const NONE: ReadonlyMap<string, Group> = new Map();

export class LateGroups implements GroupsOfNode {
  readonly #load: () => Promise<Groups>;
  #loading: Promise<Groups> | undefined;
  #groups: Groups | undefined;
  #isClosed = false;

  constructor(load: () => Promise<Groups>) {
    this.#load = load;
  }

  get coming(): Promise<Groups> | undefined {
    return this.#groups === undefined ? this.#begin() : undefined;
  }

  async #begin(): Promise<Groups> {
    this.#loading ??= this.#load().catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    });
    this.#groups = await this.#loading;
    if (this.#isClosed) await this.#groups.close();
    return this.#groups;
  }

  get all(): Groups["all"] {
    return this.#groups?.all ?? NONE;
  }

  /**
   * Starts the group as soon as the code has loaded. An invalid choice throws immediately. Other
   * errors surface when a machine is opened.
   */
  machinesOf(choice?: GroupChoice): MachineHost {
    if (this.#groups !== undefined) return this.#groups.machinesOf(choice);
    new GroupDefinition(choice);
    if (this.#isClosed) throw new GroupError("GROUP_CLOSED", "the node is closed");
    let machines: MachineHost | undefined;
    const begin = async () => {
      machines ??= (await this.#begin()).machinesOf(choice);
      return machines;
    };
    begin().catch(() => {});
    return {
      get unavailableReason() {
        return machines?.unavailableReason;
      },
      open: async (...wanted) => (await begin()).open(...wanted),
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#groups?.close();
  }

  // There is no persisted state to load.
  async start(): Promise<void> {}

  // Callers of these methods have either awaited `coming`, or belong to a ring member, which does
  // not use this class.
  definitionOf = (...given: Parameters<Groups["definitionOf"]>) =>
    this.#begun.definitionOf(...given);
  observersOf = (...given: Parameters<Groups["observersOf"]>) => this.#begun.observersOf(...given);
  group = (...given: Parameters<Groups["group"]>) => this.#begun.group(...given);
  objectionTo = (...given: Parameters<Groups["objectionTo"]>) => this.#begun.objectionTo(...given);
  countsOn = (...given: Parameters<Groups["countsOn"]>) => this.#begun.countsOn(...given);
  waitsFor = (...given: Parameters<Groups["waitsFor"]>) => this.#begun.waitsFor(...given);

  get #begun(): Groups {
    if (this.#groups !== undefined) return this.#groups;
    throw new Error("the groups of this node have not started");
  }
}
