// Derives from the settings whether authentication is enabled.

import type { Settings } from "./settings.ts";

/** Returns true if clients must authenticate, with the password or a ticket. */
export const requiresAuth = (settings: Settings): boolean =>
  settings.get("password") !== "" || settings.get("ticketKeysFile") !== "";

/** The settings that protect the client port if they are not empty. */
export const LOGIN_SETTINGS = ["password", "aclFile", "aclUsers", "ticketKeysFile"] as const;
