// Defines the layer table of ARCHITECTURE.md and checks the import rules: a layer imports only from
// earlier layers, neutral layers import no platform modules, and imports form no cycles.
import { posix } from "node:path";
import { type Import, isSyntax, type Source, type Violation, violation } from "./source.ts";

/** The folders of src/. Each may import only from itself and from earlier folders. */
export const LAYERS = [
  "base",
  "codec",
  "transport",
  "link",
  "gossip",
  "store",
  "commands",
  "digest",
  "rdb",
  "backend",
  "native-snapshot",
  "bucket",
  "raft",
  "group",
  "engine",
  "search",
  "cluster",
  "ring",
  "collections",
  "client",
  "node-lifecycle",
  "edge",
  "offline",
  "replica",
  "scripts",
  "strict",
  "server",
  "proxy",
  "health",
  "doors",
  "autopilot",
  "regions",
  "local",
  "conf",
  "sim",
  "runtime",
  "backup",
  "migration",
  "adapters",
  "testing",
  "cli",
  "console",
] as const;

/** The platform-specific layers. All other layers run unchanged on every runtime. */
const PLATFORM_LAYERS: ReadonlySet<string> = new Set([
  "runtime",
  "backup",
  "migration",
  "adapters",
  "testing",
  "cli",
  "console",
]);

/** Layers that may import only from some of the earlier layers. */
const NARROW_LAYERS: Readonly<Record<string, readonly string[]>> = { raft: ["raft", "base"] };

/** For a layer, the later layers that it may load on first use, and whose types it may name. */
const LOADED_LATER: Readonly<Record<string, readonly string[]>> = {
  runtime: ["backup", "migration"],
};

/** Runtime-neutral npm packages, which a neutral layer may import. */
const NEUTRAL_PACKAGES: ReadonlySet<string> = new Set([
  "@noble/hashes/sha2.js",
  "jose/decode/protected_header",
  "jose/jws/compact/verify",
  "jose/jwt/decode",
  "jose/key/import",
  "msgpackr/pack",
  "porter2",
  "yaml",
]);

export function layerOf(path: string): string {
  return path.split("/")[0]!;
}

export function isNeutral(path: string): boolean {
  return !PLATFORM_LAYERS.has(layerOf(path));
}

/** Checks every import of every source. */
export function checkImports(sources: readonly Source[]): Violation[] {
  const paths = new Set(sources.map((source) => source.path));
  return sources.flatMap((source) => checkImportsOf(source, paths));
}

function checkImportsOf(source: Source, paths: ReadonlySet<string>): Violation[] {
  const found: Violation[] = [];
  const layer = layerOf(source.path);
  const rank = LAYERS.indexOf(layer as (typeof LAYERS)[number]);
  if (rank === -1 || !source.path.includes("/")) {
    found.push(violation("unknown-layer", source, { start: 0 }, `${layer} is no layer`));
    return found;
  }
  for (const one of source.imports) {
    const { specifier, at } = one;
    const report = (rule: string, message: string) =>
      found.push(violation(rule, source, at, message));
    if (specifier === undefined) {
      if (isNeutral(source.path)) report("platform-module", "imports a module by a computed name");
      continue;
    }
    if (!specifier.startsWith(".")) {
      if (specifier === "ringlet" || specifier.startsWith("ringlet/")) {
        report("import-form", `imports this package by its name: ${specifier}`);
      } else if (isNeutral(source.path) && !NEUTRAL_PACKAGES.has(specifier)) {
        report("platform-module", `${layer} is neutral and imports ${specifier}`);
      }
      continue;
    }
    const target = resolveImport(source.path, specifier);
    if (/\.wasm(\?module)?$/.test(target) && !isNeutral(source.path)) continue;
    if (!paths.has(target)) {
      report("import-form", `${specifier} names no source file (relative, with its .ts)`);
      continue;
    }
    const isDeferred = at.type === "ImportExpression" || isErased(one);
    if (isDeferred && LOADED_LATER[layer]?.includes(layerOf(target))) continue;
    const above = NARROW_LAYERS[layer] ?? LAYERS.slice(0, rank + 1);
    if (!above.includes(layerOf(target) as (typeof LAYERS)[number])) {
      report("layer-order", `${layer} may not import from ${layerOf(target)} (${specifier})`);
    }
  }
  return found;
}

/** Reports code outside src/engine/ that runs a command on keys without runCommand(). */
export function checkExecution(sources: readonly Source[]): Violation[] {
  const message = "runs a command itself: use runCommand() of src/engine/";
  return sources
    .filter((source) => layerOf(source.path) !== "engine")
    .flatMap((source) =>
      [...source.text.matchAll(/\bimplements Call\b|\.keyspace[!?]?\.run\(/g)].map(({ index }) =>
        violation("execution-path", source, { start: index }, message),
      ),
    );
}

/** Finds import cycles, including type imports. Reports each import that closes a cycle. */
export function checkCycles(sources: readonly Source[]): Violation[] {
  const byPath = new Map(sources.map((source) => [source.path, source]));
  const state = new Map<string, "open" | "done">();
  const trail: string[] = [];
  const found: Violation[] = [];
  const enter = (source: Source): void => {
    state.set(source.path, "open");
    trail.push(source.path);
    for (const { specifier, at } of source.imports) {
      if (specifier === undefined || !specifier.startsWith(".")) continue;
      const target = byPath.get(resolveImport(source.path, specifier));
      if (target === undefined) continue;
      if (state.get(target.path) === "open") {
        const cycle = [...trail.slice(trail.indexOf(target.path)), target.path];
        found.push(violation("cycle", source, at, cycle.join(" → ")));
      } else if (!state.has(target.path)) {
        enter(target);
      }
    }
    trail.pop();
    state.set(source.path, "done");
  };
  for (const source of sources) if (!state.has(source.path)) enter(source);
  return found;
}

/**
 * Returns the source file that an import refers to, or undefined for a package or a computed name.
 */
export function importedFile(source: Source, { specifier }: Import): string | undefined {
  if (specifier === undefined || !specifier.startsWith(".")) return undefined;
  return resolveImport(source.path, specifier);
}

/** Returns true if an import contains only types, so that the imported file is not executed. */
export function isErased({ at }: Import): boolean {
  if (at.type === "TSImportType" || at.importKind === "type" || at.exportKind === "type")
    return true;
  const named = Array.isArray(at.specifiers) ? at.specifiers.filter(isSyntax) : [];
  return (
    named.length > 0 && named.every((one) => one.importKind === "type" || one.exportKind === "type")
  );
}

function resolveImport(from: string, specifier: string): string {
  return posix.join(posix.dirname(from), specifier);
}
