// The memcached protocol has no passwords, users or tickets, so a node that has any of them must
// not serve it.

import { SettingError } from "../../base/settings/settings.ts";
import type { CommandHost } from "../../server/session-command.ts";

/**
 * Throws SettingError if a password, users or ticket keys are set, and rejects any later attempt to
 * set a password or to define users. `servedBy` names the option that enabled memcached, for the message.
 */
export function enforcePasswordRule({ settings, access }: CommandHost, servedBy: string): void {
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
      "ticketKeys",
      `memcached clients cannot send tickets, so ${servedBy} would be open to everyone: leave out --ticket-keys or ${servedBy}`,
    );
  }
  if (access.users?.isDefined) {
    throw new SettingError(
      "aclfile",
      `ACL users are defined, but memcached clients cannot log in, so ${servedBy} would be open to everyone: delete the users or leave out ${servedBy}`,
    );
  }
  if (access.users?.keptDefault !== undefined) {
    throw new SettingError(
      "password",
      `this node keeps the password that it had before, but memcached clients cannot send one: start without ${servedBy}, and remove the password with CONFIG SET requirepass ""`,
    );
  }
  if (access.users !== undefined) {
    access.users.veto = `serves memcached clients, which cannot log in. Restart it without ${servedBy}`;
  }
  settings.onChange("password", check);
}
