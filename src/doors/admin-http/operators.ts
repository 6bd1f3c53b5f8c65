// Decides who may administer a node over HTTP: those who may run CONFIG SET on its client port.

import { EVERY_DATABASE } from "../../engine/permissions/databases-of.ts";
import type { Permissions } from "../../engine/permissions/permissions.ts";
import { DEFAULT_USER } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";

export interface Operators {
  /** Resolves to false if this member may still have outdated users after waiting for them. */
  areKnown(): Promise<boolean>;
  /** Returns true if a client is no administrator unless it logs in. */
  mustLogIn(): boolean;
  /** Resolves to true for an administrator's password, "user:password" or ticket. */
  accepts(secret: Uint8Array): Promise<boolean>;
}

export function operatorsOf({ access, table }: Pick<Dispatcher, "access" | "table">): Operators {
  const isAdministrator = (permissions: Permissions | undefined) =>
    permissions?.selectorsIn(EVERY_DATABASE).some((one) => one.allows(table.get("config|set")!)) ??
    true;
  const mustLogIn = () =>
    !access.isOpen || !isAdministrator(access.users?.get(DEFAULT_USER)?.permissions);
  return {
    async areKnown() {
      await access.untilCurrent();
      return !access.isPending;
    },
    mustLogIn,
    async accepts(secret) {
      const login = await access.verify(secret);
      return login !== undefined && isAdministrator(login.permissions);
    },
  };
}
