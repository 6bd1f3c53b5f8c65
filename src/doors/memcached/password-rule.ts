// The memcached protocol has no password and no tickets, so a node that asks for either does not speak it.

import { SettingError, type Settings } from "../../base/settings/settings.ts";

/** Refuses a password, now and later, and keys of tickets. `servedBy`: what was asked for that lets memcached clients in. Throws SettingError. */
export function holdPasswordRule(settings: Settings, servedBy: string): void {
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
