// The memcached protocol has no passwords or tickets, so a node that requires either must not serve
// it.

import { SettingError, type Settings } from "../../base/settings/settings.ts";

/**
 * Throws SettingError if a password or ticket keys are set, and rejects any later attempt to set a
 * password. `servedBy` names the option that enabled memcached, for the message.
 */
export function enforcePasswordRule(settings: Settings, servedBy: string): void {
  const check = (password: string): void => {
    if (password === "") return;
    throw new SettingError(
      "password",
      `memcached clients cannot send a password, so ${servedBy} would be open to everyone: leave out --requirepass or ${servedBy}`,
    );
  };
  check(settings.get("password"));
  if (settings.get("ticketKeysFile") !== "") {
    throw new SettingError(
      "ticketKeysFile",
      `memcached clients cannot send tickets, so ${servedBy} would be open to everyone: leave out --ticket-keys or ${servedBy}`,
    );
  }
  settings.onChange("password", check);
}
