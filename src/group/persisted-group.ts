/** What a member finds of its group when its node starts, and what becomes of it where that is damaged. */
import type { Logger } from "../base/logger.ts";
import { DataDamage } from "../store/disk/damage.ts";
import type { GroupStore, PersistedGroup } from "./group-store.ts";
import type { GroupLinks } from "./links.ts";
import type { GroupSettings } from "./own-settings.ts";
import type { WhoNow } from "./who.ts";

/** Where a member keeps its log. */
export type MemberStore = Pick<GroupStore, "load" | "salvage" | "forget" | "begin">;

export interface FindingParts {
  readonly name: string;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly links: Pick<GroupLinks, "self">;
  readonly who: WhoNow;
}

/** Whether nobody but this node may have the log of a group. */
export const isAlone = ({ links, who }: Pick<FindingParts, "links" | "who">): boolean =>
  who().founders.every((founder) => founder === links.self);

/**
 * Undefined: this node is no member yet. Where what it kept is damaged, it is none any more, since its promises may be lost with it: the others
 * give it the log, and then the vote that it had. A node that is alone does not start: throws DataDamage.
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
    if (isAlone(parts)) throw error;
    log.error(
      `This node's copy of the group ${name} is damaged. The node joins the group again and copies everything from the other members.`,
      { reason },
    );
    await store.forget();
    return undefined;
  }
}
