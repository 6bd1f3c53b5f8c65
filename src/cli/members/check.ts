// Reads `--members`, and refuses the options and platforms with which it does not work.

import { quote } from "../arguments/given.ts";
import { CannotServeError } from "../refusals.ts";
import type { ServeOptions } from "../serve/serve-options.ts";

export const MAX_MEMBERS_PER_MACHINE = 64;

export const NO_LEAVE_ON_STOP =
  "the members of a machine would hand their data to each other. Remove a machine with ringlet ring plan --remove and ringlet ring commit";

/** Returns true for a server that forms no cluster with other machines. */
export const isAlone = ({ cluster }: ServeOptions): boolean =>
  (cluster!.options.peers ?? cluster!.options.join) === undefined;

/** Returns the value of `--members`. Throws CannotServeError. */
export function checkMembers(options: ServeOptions): number | "auto" {
  const written = options.settings.members!;
  const word = written.trim().toLowerCase();
  const count = /^\d+$/.test(word) ? Number(word) : 0;
  if (word !== "auto" && (count < 1 || count > MAX_MEMBERS_PER_MACHINE)) {
    throw new CannotServeError(
      `--members cannot be ${quote(written)}: give a whole number from 1 to ${MAX_MEMBERS_PER_MACHINE}, or auto`,
    );
  }
  if (process.platform === "win32" || "deno" in process.versions || "bun" in process.versions) {
    throw new CannotServeError(
      "--members needs Node.js on Linux or macOS, because it passes connections between processes. Run it there, or start each member yourself with --peers",
    );
  }
  const [flag, remedy] = conflictOf(options) ?? [];
  if (flag !== undefined) {
    throw new CannotServeError(`--members and ${flag} cannot be combined: ${remedy}`);
  }
  return word === "auto" ? word : count;
}

function conflictOf(served: ServeOptions): readonly [flag: string, remedy: string] | undefined {
  const { backend, settings, cluster } = served;
  const { options, seedSource, listenSource } = cluster!;
  const { hash = "slot", hashTag = "{}", distribution = "vnode", join } = options;
  const layout = "Ringlet derives the layout. Remove it, and list other machines in --peers";
  const slots = "the members place keys by Redis Cluster hash slot. Remove it";
  const links =
    "the members of a single machine link over 127.0.0.1. Remove it, or list the machines of a cluster in --peers";
  const conflicts: readonly (readonly [applies: boolean, flag: string, remedy: string])[] = [
    [backend !== undefined, "proxy mode", "the backend stores the data. Remove one of them"],
    [Boolean(settings.bucket), "--bucket", "no member has all the data. Remove one of them"],
    [hash !== "slot", `--hash ${hash}`, slots],
    [hashTag !== "{}", `--hash-tag ${hashTag}`, slots],
    [join === undefined && options.tokens.length > 0, "--tokens", layout],
    [join === undefined && options.rack !== undefined, "--rack", layout],
    [Boolean(options.seeds?.length), "--dyn-seeds", layout],
    [seedSource !== undefined, "--dyn-seed-provider", layout],
    [distribution !== "vnode" || Boolean(options.slices?.length), "random slicing", layout],
    [isAlone(served) && listenSource === "dyn-listen", "--dyn-listen", links],
    [isAlone(served) && options.advertise !== undefined, "--dyn-advertise", links],
    [settings.leaveOnStop === true, "--leave-on-stop", NO_LEAVE_ON_STOP],
  ];
  const [, flag, remedy] = conflicts.find(([applies]) => applies) ?? [];
  return flag === undefined ? undefined : [flag, remedy!];
}
