// Opens the connections with which a cut-over compares the source and the target.

import { messageOf } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { Sides } from "../../migration/compare/read-both.ts";
import { CompareError } from "../../migration/compare/server.ts";
import { openSide, type SideParts } from "../compare/open-side.ts";
import type { NodeAccess } from "../connect/node-access.ts";
import { CannotAskError } from "../refusals.ts";

/** See OpenSides in cutover-check.ts. */
export async function openSides(
  source: NodeAccess,
  target: NodeAccess,
  parts: SideParts,
  primary?: readonly HostPort[],
): Promise<Sides> {
  try {
    return [await openSide("A", source, parts, primary), await openSide("B", target, parts)];
  } catch (error) {
    if (!(error instanceof CannotAskError)) throw error;
    throw new CompareError(messageOf(error.cause), { cause: error });
  }
}
