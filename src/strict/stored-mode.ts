/** Records which databases a data directory holds in its Raft log, so that `--strict` can be omitted. */
import { canonicalStrict } from "../base/settings/strict-value.ts";
import {
  readJson,
  readSharedSettings,
  readTopology,
  STRICT_DATABASES,
  writeJson,
} from "../cluster/membership/persisted.ts";
import type { Persistence } from "../store/persistence.ts";
import { strictDatabasesIn } from "../store/strict-setting.ts";
import { hasStrictLog } from "./left-out.ts";

/**
 * Resolves to the value of `--strict` for a node that starts without it. Resolves to undefined if the
 * directory has no Raft log, or if its topology document lists the strict databases.
 */
export async function storedStrict(persistence: Persistence): Promise<string | undefined> {
  if (!(await hasStrictLog(persistence))) return undefined;
  if ((await readTopology(persistence))?.document.strict !== undefined) return undefined;
  return (await recorded(persistence)) || "all";
}

/** Records the strict databases of a node that has started. Never rejects. */
export async function recordStrict(persistence: Persistence, strict: string): Promise<void> {
  try {
    const before = await recorded(persistence);
    // A start with a shorter list must not hide a database from later starts without the flag.
    const all = new Set([...strictDatabasesIn(before), ...strictDatabasesIn(strict)]);
    const value = canonicalStrict([...all].sort((one, other) => one - other).join());
    if (value !== before) await writeJson(persistence, STRICT_DATABASES, value);
  } catch {
    // A node must start on a full disk. The next start tries again.
  }
}

async function recorded(persistence: Persistence): Promise<string> {
  const own = (await readJson(persistence, STRICT_DATABASES)) as string | undefined;
  return own ?? canonicalStrict((await readSharedSettings(persistence))?.strictDatabases ?? "");
}
