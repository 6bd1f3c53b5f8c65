/** The advice in the messages of a local database, which has no flags, port or cluster. */
import type { Advice } from "../base/advice.ts";
import { optionOf } from "../base/settings/flag.ts";

const NOT_A_SERVER = "a local database has no port, users, replicas or cluster";
const USE_NAME = "pass a name to openLocal() to store the data";

const MOVE_DATA = ["migrate", "psync", "replicaof", "slaveof", "sync"];
const NEED_SERVER = ["acl", "asking", "cluster", "failover", "readonly", "readwrite", "sentinel"];

export const LOCAL_ADVICE: Advice = {
  optionFor: (flag) => optionOf(flag.slice(2)),
  omittedCommand(name) {
    if (name === "shutdown") return "call close() instead";
    if (MOVE_DATA.includes(name))
      return `${NOT_A_SERVER}. Move data with exportRdb() and importRdb()`;
    return NEED_SERVER.includes(name) ? NOT_A_SERVER : undefined;
  },
  fixedPersistence: USE_NAME,
  notPersisted: `the database is in memory only. Call exportRdb(), or ${USE_NAME}`,
  cannotStore:
    "MISCONF the database has too little memory to store its data; nothing was written. Reads still work. Reload the page",
  loadLimits: "the option ceilingBytes",
  indexLimits: "maxmemory",
  divideData: "store the data on a server",
  checkHashTags: "Test the application against a ring instead",
  useRing: "use a ring of servers",
};
