// Uses a replica from the package, in any runtime.
import { replica } from "ringlet/replica";
import { createClient, RingletError } from "ringlet/web";

/** Writes to `key`, and returns the first local read of it, or the reason why there is no copy. */
export async function check(options, key) {
  const db = createClient({ ...options, as: "text", replica: replica({ prefixes: ["r:"] }) });
  try {
    const refusal = await db.replica.ready.catch((error) => error);
    await db.execute(["RPUSH", key, "written"]);
    if (refusal instanceof RingletError)
      return `${refusal.code} ${await db.execute(["LINDEX", key, 0])}`;
    for (;;) {
      // A stall makes the copy stale, and the read is then remote.
      await db.replica.ready;
      const reply = await db.execute(["LINDEX", key, 0]);
      if (db.replica.localReads !== 0) return `local ${reply}`;
    }
  } finally {
    await db.close();
  }
}
