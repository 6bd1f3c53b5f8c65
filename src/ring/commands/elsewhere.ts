// Where a command goes that the server behind this node has not done, or would not do.

import { RingletError } from "../../base/errors.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";

/** Goes on elsewhere when the server behind this node has not done a command: nothing was done. */
export function ifNotHere<T>(
  elsewhere: (refusal: Error) => Promise<T>,
): (error: unknown) => Promise<T> {
  return (error) => {
    if (error instanceof RingletError && error.code === "NOT_HERE") return elsewhere(error);
    throw error;
  };
}

/**
 * Whether the server behind this node refuses commands, and that behind another replica does not,
 * as far as is known.
 */
export function isOutdone(port: RingPort, { local }: ReplicaSet): boolean {
  if (port.troubleOf?.(port.topology.self) === undefined) return false;
  return local.some((member) => port.isReadable(member) && port.troubleOf!(member) === undefined);
}

/**
 * Whether commands are answered with -LOADING: this node has not found most of the others yet, or
 * the servers that hold some keys all load.
 */
export function isLoading(port: RingPort): boolean {
  if (port.refusal?.startsWith(LOADING) === true) return true;
  const loads = (member: Member) => loadingAt(port, member) !== undefined;
  return port.sets.some(({ local }) => {
    if (!local.some(loads)) return false;
    return !local.some((member) => port.isUp(member) && port.isReadable(member) && !loads(member));
  });
}

/** What the server behind a replica says that loads; undefined: none does. */
export const loadingOf = (port: RingPort, { local }: ReplicaSet): string | undefined =>
  local.map((member) => loadingAt(port, member)).find((says) => says !== undefined);

function loadingAt(port: RingPort, member: Member): string | undefined {
  const says = port.troubleOf?.(member);
  return says?.startsWith(LOADING) ? says : undefined;
}

const LOADING = "LOADING ";

/** Says of a transaction that no server takes that nothing of it was run. */
export function aborted(error: unknown): never {
  if (!(error instanceof RingletError) || error.code !== "SERVER_TROUBLE") throw error;
  throw new RingletError("TRANSACTION_REFUSED", `EXECABORT nothing was run: ${error.message}`);
}
