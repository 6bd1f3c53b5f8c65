/** Copies the Raft groups of a standalone node for the cluster member that succeeds it. */
import type { Configuration } from "../../raft/configuration.ts";
import type { Entry } from "../../raft/entry.ts";
import type { NodeId } from "../../raft/position.ts";
import type { Persistence } from "../../store/persistence.ts";
import { nodeOf } from "../membership/member-id.ts";
import { GroupStore } from "./group-store.ts";

/** Copies each group that has its log in `from`, and names its only voter `self`. Throws DataDamage. */
export async function copyGroups(from: Persistence, to: Persistence, self: string): Promise<void> {
  const renamed = (id: NodeId): NodeId => `${id.slice(0, -nodeOf(id).length)}${self}`;
  const ofSelf = (configuration: Configuration): Configuration => ({
    ...configuration,
    voters: configuration.voters.map(renamed),
  });
  for (const name of await GroupStore.namesIn(from)) {
    const source = new GroupStore(from, name);
    // Strict databases have their log in files, and only its length here.
    if (await source.isStray()) continue;
    const group = (await source.load())!;
    const snapshot = { ...group.snapshot, configuration: ofSelf(group.snapshot.configuration) };
    const entries = group.entries.map(
      (entry): Entry =>
        entry.kind === "configuration"
          ? { ...entry, configuration: ofSelf(entry.configuration) }
          : entry,
    );
    const state = { ...group.state, vote: group.state.vote && renamed(group.state.vote) };
    const target = new GroupStore(to, name);
    const first = group.parts.length === 0 ? undefined : { snapshot, parts: group.parts };
    await target.begin(renamed(group.id), ofSelf(group.founders), first);
    await target.persist({ state, entries, snapshot: undefined, isOptional: false }, undefined);
  }
}
