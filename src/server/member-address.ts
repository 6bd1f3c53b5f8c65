// Parses the address of a new member: host:port, host:port:rack or host:port:rack:datacenter.

import { RingletError } from "../base/errors.ts";
import { parseHostPort } from "../base/host-port.ts";
import { shownText } from "../base/shown-text.ts";
import type { JoinOptions } from "../cluster/membership/plans.ts";
import { checkName } from "../cluster/placement/topology.ts";
import { CommandError } from "../store/command.ts";

const FORM = /^(\[[^\]]+\]|[^:]+):(\d+)(?::([^:]+))?(?::([^:]+))?$/;

/** Parses the address. Throws CommandError if it is malformed. */
export function parseMemberAddress(text: string): JoinOptions {
  const [, host, port, rack, datacenter] = FORM.exec(text.trim()) ?? [];
  const address = host === undefined ? undefined : parseHostPort(`${host}:${port}`);
  if (address === undefined || address.port === 0) {
    throw new CommandError(
      `ERR ${shownText(text)} is not a valid member address: use host:port, host:port:rack or host:port:rack:datacenter`,
    );
  }
  return {
    address,
    ...(rack !== undefined && { rack: named("rack", rack) }),
    ...(datacenter !== undefined && { datacenter: named("datacenter", datacenter) }),
  };
}

function named(what: string, name: string): string {
  try {
    return checkName(what, name);
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    throw new CommandError(`ERR ${error.message}`);
  }
}
