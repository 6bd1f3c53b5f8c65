// Redirects commands that this node's backend has refused or would refuse.

import { RingletError } from "../../../base/errors.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import type { RingPort } from "../../../cluster/ring-api.ts";

/**
 * Returns a rejection handler that calls `elsewhere` if the command was refused without any effect.
 */
export function ifNotHere<T>(
  elsewhere: (refusal: Error) => Promise<T>,
): (error: unknown) => Promise<T> {
  return (error) => {
    if (error instanceof RingletError && error.code === "NOT_HERE") return elsewhere(error);
    throw error;
  };
}

/**
 * Returns true if this node's backend refuses commands while, as far as is known, the backend of
 * another replica accepts them.
 */
export function isOutdone(port: RingPort, { local }: ReplicaSet): boolean {
  if (port.troubleOf?.(port.topology.self) === undefined) return false;
  return local.some((member) => port.isReadable(member) && port.troubleOf!(member) === undefined);
}

/**
 * Returns true if commands are answered with -LOADING. This is the case until this node has found a
 * majority of the members, and while all backends of some replica set are loading.
 */
export function isLoading(port: RingPort): boolean {
  if (port.refusal?.startsWith(LOADING) === true) return true;
  const loads = (member: Member) => loadingAt(port, member) !== undefined;
  return port.sets.some(({ local }) => {
    if (!local.some(loads)) return false;
    return !local.some((member) => port.isUp(member) && port.isReadable(member) && !loads(member));
  });
}

/** Returns the error text of a replica whose backend is loading, or undefined if there is none. */
export const loadingOf = (port: RingPort, { local }: ReplicaSet): string | undefined =>
  local.map((member) => loadingAt(port, member)).find((says) => says !== undefined);

function loadingAt(port: RingPort, member: Member): string | undefined {
  const says = port.troubleOf?.(member);
  return says?.startsWith(LOADING) ? says : undefined;
}

const LOADING = "LOADING ";

/** Rethrows an error. The error of a transaction that was refused as a whole becomes EXECABORT. */
export function aborted(error: unknown): never {
  if (error instanceof RingletError && error.code === "TOO_LONG") {
    throw new RingletError("TRANSACTION_REFUSED", `EXECABORT ${error.message}`);
  }
  if (!(error instanceof RingletError) || error.code !== "SERVER_TROUBLE") throw error;
  throw new RingletError("TRANSACTION_REFUSED", `EXECABORT nothing was run: ${error.message}`);
}
