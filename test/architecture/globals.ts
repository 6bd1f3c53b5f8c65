// Enforces which globals a runtime-neutral layer may use: ECMAScript and the few web APIs that
// every runtime has, except those that read a clock, generate random numbers or start timers.
// Also keeps the global timers, which tests may fake, out of the other code of the library.
import { isNeutral, layerOf } from "./layers.ts";
import { isSyntax, type ParsedSource, type Syntax, type Violation, violation } from "./source.ts";

/** The global values that a neutral layer may use. All other globals are rejected. */
const NEUTRAL_VALUES: ReadonlySet<string> = new Set([
  ...["Object", "Array", "String", "Number", "Boolean", "BigInt", "Symbol", "RegExp", "JSON"],
  ...["Map", "Set", "WeakMap", "WeakSet", "WeakRef", "FinalizationRegistry", "Promise", "Iterator"],
  ...["Reflect", "Proxy", "Infinity", "NaN", "undefined", "arguments"],
  ...["isNaN", "isFinite", "parseInt", "parseFloat", "encodeURIComponent", "decodeURIComponent"],
  ...["Error", "TypeError", "RangeError", "SyntaxError", "AggregateError"],
  ...["ArrayBuffer", "SharedArrayBuffer", "DataView", "Atomics"],
  ...["Int8Array", "Uint8Array", "Uint8ClampedArray", "Int16Array", "Uint16Array", "Int32Array"],
  ...["Uint32Array", "Float32Array", "Float64Array", "BigInt64Array", "BigUint64Array"],
  ...["TextEncoder", "TextDecoder", "URL", "URLSearchParams", "structuredClone", "btoa", "atob"],
  ...["Request", "Response", "Headers", "ReadableStream", "WritableStream", "TransformStream"],
  ...["AbortController", "Event", "EventTarget", "CustomEvent", "DOMException", "WebAssembly"],
]);

/** Global objects of which only some members are allowed. */
const NEUTRAL_MEMBERS: Readonly<Record<string, (member: string) => boolean>> = {
  Math: (member) => member !== "random",
  Date: (member) => member === "UTC" || member === "parse",
  AbortSignal: (member) => member === "any" || member === "abort",
};

/**
 * Platform-specific types, which are rejected. Other types have no run-time cost and are allowed.
 */
const PLATFORM_TYPES: ReadonlySet<string> = new Set([
  ...["Buffer", "NodeJS", "Deno", "Bun", "Window", "Document", "Navigator", "Console"],
  ...["HTMLElement", "Element", "WebSocket", "Worker", "Storage", "Performance", "Location"],
]);

const TIMER = /^(set|clear)(Timeout|Interval|Immediate)$/;
const TIMER_MODULE = /^node:timers\b/;

/** The platform layers that run inside an application. The CLI and the console do not. */
const EMBEDDED_LAYERS: ReadonlySet<string> = new Set([
  "runtime",
  "backup",
  "migration",
  "adapters",
]);

/** The files of these layers that may use timers which a test can fake. */
const TIMER_USERS: ReadonlySet<string> = new Set([
  // This file provides the real timers.
  "runtime/node/real-time.ts",
  // Only the simulator uses this file.
  "runtime/node/turns.ts",
  // Periodic saves follow fake timers.
  "backup/save/saves.ts",
  // An export renews its pause on the clock that ends the pause.
  "backup/local/transfer.ts",
  // The application sets these timeouts, in the options of ioredis.
  "adapters/ioredis.ts",
  "adapters/ioredis-socket.ts",
]);

function checkTimers(source: ParsedSource): Violation[] {
  if (!EMBEDDED_LAYERS.has(layerOf(source.path)) || TIMER_USERS.has(source.path)) return [];
  const globals = source.scopes
    .globalScope!.through.map(({ identifier }) => identifier as unknown as Syntax)
    .filter(({ name }) => TIMER.test(String(name)));
  const imports = source.imports.filter(({ specifier }) => TIMER_MODULE.test(specifier ?? ""));
  const message = "uses a timer that tests can fake: use Runtime or real-time.ts";
  return [...globals, ...imports.map(({ at }) => at)].map((at) =>
    violation("fakeable-timer", source, at, message),
  );
}

export function checkGlobals(source: ParsedSource): Violation[] {
  if (!isNeutral(source.path)) return checkTimers(source);
  const found: Violation[] = [];
  const report = (at: Syntax, message: string) =>
    found.push(violation("global", source, at, message));
  for (const reference of source.scopes.globalScope!.through) {
    const at = reference.identifier as unknown as Syntax;
    const name = String(at.name);
    if (reference.isTypeReference && !reference.isValueReference) {
      if (PLATFORM_TYPES.has(name)) report(at, `names the platform type ${name}`);
    } else if (name in NEUTRAL_MEMBERS) {
      const refusal = checkUse(source, at, name);
      if (refusal !== undefined) report(at, refusal);
    } else if (!NEUTRAL_VALUES.has(name)) {
      report(at, `uses the global ${name}`);
    }
  }
  for (const node of source.marked) {
    // An ambient declaration would make a global look like a local name.
    if (node.declare === true || (node.type === "TSModuleDeclaration" && node.kind === "global")) {
      report(node, "declares something that another module or the platform must bring");
    }
    if (node.type === "MetaProperty" && isSyntax(node.meta) && node.meta.name === "import") {
      report(node, "uses import.meta");
    }
  }
  return found;
}

/**
 * Checks one use of Math, Date or AbortSignal. Returns an error message unless it accesses an
 * allowed member by name. Aliases are rejected too.
 */
function checkUse(source: ParsedSource, at: Syntax, name: string): string | undefined {
  const parent = source.parents.get(at)!;
  if (name === "Date" && parent.type === "NewExpression" && parent.callee === at) {
    const given = parent.arguments as readonly Syntax[];
    return given.length > 0 && given[0]!.type !== "SpreadElement" ? undefined : "reads the clock";
  }
  if (parent.type !== "MemberExpression" || parent.object !== at || parent.computed === true) {
    if (parent.type === "BinaryExpression" && parent.operator === "instanceof") return undefined;
    return `uses the global ${name} otherwise than by a member's name`;
  }
  const member = String((parent.property as Syntax).name);
  return NEUTRAL_MEMBERS[name]!(member) ? undefined : `uses ${name}.${member}`;
}
