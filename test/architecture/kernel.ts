// Enforces the import order of assembly/, from memory up to the commands, the ring and feed().
// Import cycles are forbidden, with one exception that is listed here.
import type { FolderOrder } from "./folder-order.ts";
import { importedFile } from "./layers.ts";
import { parseImports, readSources, type Source } from "./source.ts";

/** The parts of the kernel. Each may import only from itself and from earlier parts. */
export const KERNEL_ORDER: FolderOrder = {
  folder: "kernel",
  entries: [
    // Feature flags, memory, time and random numbers.
    "features.ts",
    "log-version.ts",
    "ring-format.ts",
    "intact.ts",
    "progress.ts",
    "memory",
    "clock.ts",
    "random.ts",
    "number.ts",
    "shortest-digits.ts",
    "decimal.ts",
    "xxh3.ts",
    // Records, and their formats on links and on disk.
    "records",
    "ring/links/frames.ts",
    "counters",
    "ring/links/record-frames.ts",
    // Collection elements and their storage.
    "collections",
    "disk/entry.ts",
    "disk/region.ts",
    "disk/elements.ts",
    "disk/changes.ts",
    "disk/tracking.ts",
    // The table, whose digests are computed per ring range.
    "ring/coordinate/route.ts",
    "table",
    // The data types in the table.
    "ring/limits.ts",
    "types",
    // Client commands.
    "calls.ts",
    "connection.ts",
    "reply.ts",
    "commands",
    "generated",
    "names.ts",
    "rules.ts",
    "context.ts",
    "batch-elements.ts",
    "batch.ts",
    // Merging the writes of other members, and encoding this node's own.
    "merge",
    // The ring, and the entry points that receive all input.
    "ring",
    "disk",
    "undo.ts",
    "lone-undo.ts",
    "host.ts",
    "read-expiry.ts",
    "run.ts",
    "feed.ts",
    "handed.ts",
    "counters/exports.ts",
    "type-exports.ts",
  ],
};

/**
 * Files that may import each other. Deciding a slot can open another slot: a refused write is sent
 * again, a read repairs a replica, and the request after a write waits for that write. The new slot
 * then decides the first one, so these four files form one recursive rule.
 */
const ONE_RULE: ReadonlySet<string> = new Set([
  "kernel/ring/replica/answers.ts",
  "kernel/ring/waiting/slots.ts",
  "kernel/ring/waiting/stale-writes.ts",
  "kernel/ring/waiting/superseded-writes.ts",
]);

/**
 * Reads all files in assembly/ for the import rules. Removes decorators and adds the file extension
 * to imports.
 */
export function readAssembly(folder: string): Source[] {
  return [...readSources(folder, parseAssembly)];
}

export function parseAssembly(path: string, text: string): Source {
  const source = parseImports(path, text.replace(/^@(?:inline|global|lazy|external\(.*\))$/gm, ""));
  const imports = source.imports.map((one) => ({ ...one, specifier: `${one.specifier}.ts` }));
  return { ...source, imports };
}

/** Returns the sources without the imports that the exception allows. */
export function withoutExceptions(sources: readonly Source[]): Source[] {
  return sources.map((source) => {
    if (!ONE_RULE.has(source.path)) return source;
    const imports = source.imports.filter((one) => !ONE_RULE.has(importedFile(source, one) ?? ""));
    return { ...source, imports };
  });
}
