/** Reports which members could take over a leadership, from the states that they gossip. */

import { placeName } from "../../cluster/placement/member.ts";
import type { Standing } from "../../group/membership/step-down.ts";
import type { ClusterMembers } from "../pushes/members-news.ts";

/** Returns a function that looks up the current standing of a member by its name in Raft groups. */
export const standingsOf =
  (members: ClusterMembers | undefined) =>
  (place: string): Standing => {
    const life = members?.list().find(({ member }) => placeName(member) === place)?.life;
    if (life === "leaving" || life === "left") return "stopping";
    return life === "joining" ? "starting" : "serving";
  };
