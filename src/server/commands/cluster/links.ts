/** CLUSTER LINKS: lists the members that this node is connected to. */
import { writeFields } from "../../facts.ts";
import type { SessionCommand } from "../../session-command.ts";
import { ofMembers } from "./family.ts";

export const links: SessionCommand = ofMembers(
  {
    name: "links",
    arity: 2,
    since: "7.0.0",
    complexity: "O(N) where N is the number of members.",
    summary: "Lists this node's links to other members.",
  },
  (reply, all) => {
    const linked = all.filter(({ isSelf, isUp }) => !isSelf && isUp);
    reply.array(linked.length);
    for (const { id, since } of linked) {
      writeFields(reply, {
        direction: "to",
        node: id,
        "create-time": Math.floor(since),
        events: "rw",
      });
    }
  },
);
