/** Loads a member's persisted group at startup, and handles damaged data. */
import type { Logger } from "../../base/logger.ts";
import { DataDamage } from "../../store/disk/damage.ts";
import type { GroupLinks } from "../links/links.ts";
import type { WhoNow } from "../membership/who.ts";
import type { GroupSettings } from "../own-settings.ts";
import type { GroupStore, PersistedGroup } from "./group-store.ts";

/** The storage for a member's log. */
export type MemberStore = Pick<GroupStore, "load" | "salvage" | "forget" | "begin" | "retries"> & {
  /** True while the log is set aside after a power failure. Only the strict databases do that. */
  readonly hasSetAsideFiles?: boolean;
};

export interface FindingParts {
  readonly name: string;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly links: Pick<GroupLinks, "self">;
  readonly who: WhoNow;
}

/**
 * Returns true if this node is the only founder, so that no other node can be expected to have the
 * log.
 */
export const isSoleFounder = ({ links, who }: Pick<FindingParts, "links" | "who">): boolean =>
  who().founders.every((founder) => founder === links.self);

/**
 * Loads the persisted group. Returns undefined if this node is not a member yet.
 *
 * Damaged data is discarded, because the member's votes and acknowledgements may be lost with it.
 * The node then rejoins as a new member, receives the log and regains its vote. If no other node
 * has the log, throws DataDamage instead. With `acceptDataLoss`, the readable part is used.
 */
export async function findGroup(
  store: MemberStore,
  parts: FindingParts,
): Promise<PersistedGroup | undefined> {
  const { name, log, settings } = parts;
  try {
    return await store.load();
  } catch (error) {
    if (!(error instanceof DataDamage)) throw error;
    const reason = error.what;
    if (settings.get("acceptDataLoss")) {
      const left = await store.salvage();
      const entries = left?.entries.at(-1)?.index ?? left?.snapshot.at.index ?? 0;
      log.error(`The group ${name} continues with the part of its data that can be read.`, {
        reason,
        entries,
      });
      return left;
    }
    if (isSoleFounder(parts)) throw error;
    log.error(
      `This node's copy of the group ${name} is damaged. The node joins the group again and copies everything from the other members.`,
      { reason },
    );
    await store.forget();
    return undefined;
  }
}
