/**
 * Uses the members as a cache while they fail: clients read keys with an LRU policy, and overflow the
 * script cache. No loaded script may be lost, all members must end with the same scripts in the same
 * order, and all must still learn of each other's reads.
 */
import { latin1 } from "../../../src/base/latin1.ts";
import type { Settings } from "../../../src/base/settings/settings.ts";
import { concat } from "../../../src/codec/concat.ts";
import type { GroupParts } from "../../../src/group/group.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { Proposals } from "../../../src/strict/clients/proposals.ts";
import type { Proposal } from "../../../src/strict/log/entry.ts";
import type { StrictMachine } from "../../../src/strict/machine/machine.ts";
import { SharedAccesses } from "../../../src/strict/machine/shared-accesses.ts";
import type { StrictMember } from "../../../src/strict/member.ts";
import { ReadScripts } from "../../../src/strict/scripts/read-scripts.ts";
import type { LogScripts } from "../../../src/strict/scripts/scripts.ts";
import { proposalOf } from "./proposals.ts";

export interface CacheMember {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly proposals: Proposals;
}

const TICK_MS = 100;
export const READ_KEY = "cached";

/** Adds the parts that open.ts runs on each tick of a node. */
export function startCaching(parts: GroupParts, { member, machine, proposals }: CacheMember): void {
  const { links, runtime } = parts;
  const settings = parts.settings as Settings;
  const track = () => machine.store?.trackAccessesFor(settings.get("maxMemoryPolicy"));
  machine.onStore(track);
  settings.onChange("maxMemoryPolicy", track);
  const fullName = "strict";
  const accesses = new SharedAccesses({ fullName, links, runtime, settings, machine, member });
  const scripts = new ReadScripts(machine, (proposal) => proposals.propose(proposal));
  const tick = () => {
    accesses.tick();
    scripts.tick();
    runtime.after(TICK_MS, tick);
  };
  tick();
}

/** Returns a pipeline of commands as one proposal. */
export function pipelineOf(commands: readonly (readonly string[])[], isRead = false): Proposal {
  const bytes = concat(commands.map((words) => proposalOf({ words }).bytes));
  return { ...proposalOf({ words: commands[0]! }), bytes, isRead };
}

/** Returns the digests in a member's script cache, in the order of their eviction. */
export const cachedIn = ({ store }: StrictMachine): string[] =>
  [...((store?.scripts as LogScripts | undefined)?.cache ?? [])].map(({ digest }) => digest);

export class CacheUse {
  readonly problems: string[] = [];
  readonly #loaded: string[] = [];
  #scripts = 0;

  /** Sends one request. `send` resolves to undefined if the member has stopped. */
  async step(
    random: Random,
    send: (proposal: Proposal) => Promise<Uint8Array | undefined>,
    known: readonly string[],
  ): Promise<void> {
    const code = () => `return ${++this.#scripts}${random.chance(0.02) ? " (" : ""}`;
    const kind = random.pick(["evaluate", "load", "call", "call", "read"]);
    if (kind === "evaluate") {
      await send(pipelineOf(Array.from({ length: 60 }, () => ["EVAL", code(), "0"])));
    } else if (kind === "read") await send(proposalOf({ words: ["GET", READ_KEY] }));
    else if (kind === "load" || this.#loaded.length === 0) {
      const reply = await send(proposalOf({ words: ["SCRIPT", "LOAD", code()] }));
      const [head, digest] = reply === undefined ? [] : latin1(reply).split("\r\n");
      if (head === "$40") this.#loaded.push(digest!);
    } else {
      const isLoaded = known.length === 0 || random.chance(0.5);
      const digest = random.pick(isLoaded ? this.#loaded : known);
      const isRead = random.chance(0.5);
      const reply = await send(
        pipelineOf([[isRead ? "EVALSHA_RO" : "EVALSHA", digest, "0"]], isRead),
      );
      if (isLoaded && reply !== undefined && latin1(reply).startsWith("-NOSCRIPT")) {
        this.problems.push(`the loaded script ${digest} was lost`);
      }
    }
  }

  compareScripts(machines: readonly StrictMachine[]): void {
    if (new Set(machines.map((machine) => cachedIn(machine).join())).size > 1) {
      this.problems.push("members have different script caches");
    }
  }

  /** Must be called a moment after READ_KEY, which was idle for several seconds, has been read. */
  compareAccesses(machines: readonly StrictMachine[]): void {
    for (const { store } of machines) {
      const database = store!.databases[0]!;
      const entry = database.peek(store!.place(new TextEncoder().encode(READ_KEY)));
      if (database.idleSeconds(entry) > 1) this.problems.push("a member has missed a read");
    }
  }
}
