/** Sets up Raft groups on Node.js, with member tickets. */
import type { MemberTickets } from "../../../group/links/ticketed-links.ts";
import { collections } from "../../../node-lifecycle/groups.ts";

export function groupsWith(tickets: MemberTickets | undefined): typeof collections {
  return (parts) => collections({ ...parts, tickets });
}
