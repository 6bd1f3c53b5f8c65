// The order of assembly/: from memory to the commands, the ring and feed(), and no cycle of files
// but the one that is named here.
import type { FolderOrder } from "./folder-order.ts";
import { importedFile } from "./layers.ts";
import { parseImports, readSources, type Source } from "./source.ts";

/** What each part of the kernel may import from: itself, and the parts before it. */
export const KERNEL_ORDER: FolderOrder = {
  folder: "kernel",
  entries: [
    // What a module has, memory, time and chance.
    "features.ts",
    "intact.ts",
    "memory",
    "clock.ts",
    "random.ts",
    "number.ts",
    "shortest-digits.ts",
    "decimal.ts",
    // Records, and how they look on links and disks.
    "records",
    "ring/links/frames.ts",
    "ring/links/record-frames.ts",
    // Elements of collections, and what they lie in.
    "collections",
    "disk/entry.ts",
    "disk/region.ts",
    "disk/elements.ts",
    "disk/changes.ts",
    // The table, whose digests count by the ranges of the ring.
    "ring/coordinate/route.ts",
    "table",
    // What is in it.
    "ring/limits.ts",
    "types",
    // What clients ask of it.
    "calls.ts",
    "connection.ts",
    "reply.ts",
    "commands",
    "generated",
    "names.ts",
    "context.ts",
    "batch-elements.ts",
    "batch.ts",
    "run.ts",
    // The ring, and what is fed with all that comes.
    "ring",
    "disk",
    "host.ts",
    "feed.ts",
  ],
};

/**
 * Files that may need each other. A decision about a slot may open another one: a write that was
 * refused is sent again, a read repairs a replica, and what follows a write waits for it. Those
 * decide the first slot in turn, so the four are one recursive rule.
 */
const ONE_RULE: ReadonlySet<string> = new Set([
  "kernel/ring/replica/answers.ts",
  "kernel/ring/waiting/slots.ts",
  "kernel/ring/waiting/stale-writes.ts",
  "kernel/ring/waiting/superseded-writes.ts",
]);

/**
 * All files below assembly/, as the rules on imports read them: decorators are left out, and
 * imports have their ending.
 */
export function readAssembly(folder: string): Source[] {
  return [...readSources(folder, parseAssembly)];
}

export function parseAssembly(path: string, text: string): Source {
  const source = parseImports(path, text.replace(/^@(?:inline|global|lazy|external\(.*\))$/gm, ""));
  const imports = source.imports.map((one) => ({ ...one, specifier: `${one.specifier}.ts` }));
  return { ...source, imports };
}

/** The same without the imports that one of the exceptions allows. */
export function withoutExceptions(sources: readonly Source[]): Source[] {
  return sources.map((source) => {
    if (!ONE_RULE.has(source.path)) return source;
    const imports = source.imports.filter((one) => !ONE_RULE.has(importedFile(source, one) ?? ""));
    return { ...source, imports };
  });
}
