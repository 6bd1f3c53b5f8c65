// Enforces the order of the folders inside a layer. A folder may import only from itself and from
// earlier folders. This includes type imports.
import { importedFile } from "./layers.ts";
import { type Source, type Violation, violation } from "./source.ts";

/** A folder and the order of its subfolders and files. */
export interface FolderOrder {
  readonly folder: string;
  /** The entries in order. A file or folder nested in another entry may be listed separately. */
  readonly entries: readonly string[];
}

/** The order of src/cluster/, from key placement up to reports on the whole cluster. */
export const CLUSTER_ORDER: FolderOrder = {
  folder: "cluster",
  entries: [
    "placement",
    "ring-api.ts",
    "command-keys.ts",
    "membership/document.ts",
    "membership/ballots.ts",
    "membership/shared-settings.ts",
    "membership/persisted.ts",
    "stamps",
    "quorum",
    "peers",
    "membership",
    "replicated-metadata",
    "messages",
    "report",
  ],
};

/** The order of src/ring/, from the quorums of requests up to the assembled ring. */
export const RING_ORDER: FolderOrder = {
  folder: "ring",
  entries: [
    "old-directories/decision.ts",
    "quorum",
    "transfer",
    "hints",
    "catch-up",
    "imports",
    "ring-parts.ts",
    "anti-entropy",
    "kernel-setup.ts",
    "old-directories",
    "sessions",
    "moving",
    "commands",
    "growth",
    "all-keys",
    "server-interfaces.ts",
    "dynomite",
    "blocking",
    "changes",
    "backends/redis",
    "backends/memcached",
    "report",
    "turns.ts",
    "ring-assembly.ts",
    "rest.ts",
    "ring-life.ts",
    "ring.ts",
    "ring-commands-parts.ts",
    "ring-commands.ts",
    "search",
  ],
};

/** Checks the imports between the entries of a folder. */
export function checkFolderOrder(
  sources: readonly Source[],
  { folder, entries }: FolderOrder,
): Violation[] {
  /** Returns the most specific entry that contains a file. */
  const entryOf = (path: string): string | undefined =>
    entries
      .filter((entry) => `${path}/`.startsWith(`${folder}/${entry}/`))
      .sort((one, other) => other.length - one.length)[0];
  const found: Violation[] = [];
  for (const source of sources) {
    if (!source.path.startsWith(`${folder}/`)) continue;
    const entry = entryOf(source.path);
    if (entry === undefined) {
      const message = `it has no place in the order of ${folder}/`;
      found.push(violation("folder-order", source, { start: 0 }, message));
      continue;
    }
    for (const one of source.imports) {
      const target = entryOf(importedFile(source, one) ?? "");
      if (target === undefined || entries.indexOf(target) <= entries.indexOf(entry)) continue;
      const message = `${folder}/${entry} comes before ${folder}/${target} and may not import from it`;
      found.push(violation("folder-order", source, one.at, message));
    }
  }
  return found;
}
