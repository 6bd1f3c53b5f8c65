/** Creates the Raft groups of a node, with the state machines of all collection types. */
import { SILENT } from "../base/logger.ts";
import { collectionMachines } from "../collections/machines.ts";
import { Groups, type GroupsParts } from "../group/groups.ts";

/** Enables collections on a node. Pass this function as the second argument of nodeObject(). */
export const collections = (parts: Omit<GroupsParts, "kinds">): Groups =>
  new Groups({ ...parts, kinds: collectionMachines() });

/**
 * Like collections(), for applications that have not configured a logger. Warnings and errors go to
 * `warn`, because the application blocks while a group is waiting, and must learn of lost data.
 */
export const collectionsThatWarn =
  (warn: (message: string) => void): typeof collections =>
  (parts) =>
    collections({ ...parts, log: { ...SILENT, warn, error: warn } });
