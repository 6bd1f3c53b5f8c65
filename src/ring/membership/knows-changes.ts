// The capability check for membership changes.

import type { LinkSession } from "../../link/link.ts";
import { MEMBERS, MEMBERS_CHANGE } from "../../link/ringlet-capabilities.ts";

/** Returns true if the peer's release supports membership changes. */
export const knowsChanges = (session: LinkSession | undefined): session is LinkSession =>
  session?.capability(MEMBERS.name) === MEMBERS_CHANGE;
