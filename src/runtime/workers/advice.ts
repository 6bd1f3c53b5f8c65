/** The advice in the messages of a Durable Object, which has no flags and no directory. */
import type { Advice } from "../../base/advice.ts";
import { objectOptionFor } from "../../base/settings/object-names.ts";

export const OBJECT_ADVICE: Advice = {
  optionFor: objectOptionFor,

  storage: "storage",
  fixedPersistence: "a Durable Object always stores its data",
  cannotStore:
    "MISCONF the storage of this Durable Object accepts no more data; nothing was written. Reads still work. For the cause, see the log (the option log)",
  foreignData: (owner, self) =>
    `the storage of the Durable Object belongs to ${owner}, and this is ${self}; nothing was changed. To reach this data, define the class as before: with the same function (nodeObject, memberObject or regionalObject) and cluster options. To change those, import a snapshot into a new class`,
  repairData:
    "Import a snapshot into a new object or class, or set the option acceptDataLoss: true. The object then continues with what can still be read, and the rest is lost",
  loadLimits: "the options ceilingBytes and isolateMemoryBytes",
  indexLimits: "maxmemory or isolateMemoryBytes",
  divideData: "divide the data among more objects",

  setPassword: "Set the option password or ticketKeys.",
  manageUsers: "Use ACL SETUSER, whose changes the object stores.",
  sendSnapshot: "export to an .rdb file instead",
  useShards: "Use shardedClient() instead",
  useRing: "use memberObject() to run a ring member",
  insteadOfStrict: "nodeObject()",
  allowEviction: "set the option cache: true if the data is a cache",

  secretOption: "cluster.secret",
  emptyNode: "an object with a new name",
  joinAgain: "to join again, send the requests to an object with a new name",
};
