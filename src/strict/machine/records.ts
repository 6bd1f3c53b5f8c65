/** The internal command that imports the records of a snapshot file through the Raft log. */
import { LOG_VERSION } from "../../base/log-version.ts";
import { frameDatabase, frameLength } from "../../link/frame.ts";
import { type Command, NO_KEYS } from "../../store/command.ts";
import { applyFrame } from "../../store/replication/apply.ts";

/** Clients cannot call a command with this name. */
export const TAKE_RECORDS = "snapshot|take";

export const takeRecords: Command = {
  name: TAKE_RECORDS,
  arity: 2,
  flags: ["write"],
  keys: NO_KEYS,
  group: "server",
  since: "7.0.0",
  complexity: "O(N) where N is the number of records.",
  summary:
    "Imports records, with the newest stamp winning, and returns the numbers applied and refused.",
  run({ store, args, reply }) {
    const frames = args.bytes(1);
    let [applied, refused] = [0, 0];
    // A member loses its floors when it restarts or copies the state, so no entry may depend on them.
    const forgetFloors = () => {
      if (store.logVersion >= LOG_VERSION.forgetsFloors) store.kernel.forgetFloors();
    };
    forgetFloors();
    // An import must restore its records, no matter how long ago a key was deleted.
    store.kernel.trustRecords(1);
    try {
      for (let at = 0; at < frames.length;) {
        const length = frameLength(frames, at);
        const isInRange = frameDatabase(frames, at) < store.databases.length;
        const outcome = isInRange ? applyFrame(store, frames.slice(at, at + length)) : "refused";
        at += length;
        if (outcome === "noMemory") throw store.outOfMemory();
        if (outcome === "refused") refused++;
        if (outcome === "applied") applied++;
      }
    } finally {
      store.kernel.trustRecords(0);
      forgetFloors();
    }
    reply.array(2);
    reply.integer(applied);
    reply.integer(refused);
  },
};
