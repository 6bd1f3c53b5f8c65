// Writes TypeScript programs that use everything that the manual of a built release names, for
// test/long/released-types.test.ts. Usage: node tools/released-programs.mjs <release> <output>
//
// Each entry point gets <output>/<export condition>/<name>.mts, or .cts for require(). The program
// imports every documented value and every exported type, reads every documented member, sets every
// documented option and calls every signature.
// It spells out the types of the release. A type that an application cannot name becomes `any`.
// The program also uses the unexported types that the exports lead to, such as the parameter of a
// callback, and passes the words of results to the options that accept them.
import { mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { typedEntryPoints } from "./typed-entry-points.mjs";

// TypeScript 7 has no stable compiler API.
const ts = createRequire(new URL("../test/packages/runtimes/", import.meta.url))("typescript5");
const { SymbolFlags, TypeFormatFlags } = ts;

const BUILT_IN = `any unknown never void undefined null boolean true false number bigint string object
  readonly Promise Uint8Array ArrayBuffer ArrayBufferLike Map ReadonlyMap Set ReadonlySet Record
  Readonly Partial Iterable AsyncIterable AbortSignal Error URL Request Response Blob ReadableStream
  ArrayBufferView SharedArrayBuffer`;
/** A word that is not the name of a property or a parameter. */
const TYPE_NAME = /\b[a-z_]\w*\b(?!\??:)/gi;
/** The names of types that applications build. Their members may accept more in a later release. */
const INPUT = /(Options|Settings|Argument)$/;
/** How many unexported types a program follows in a row. */
const MAX_UNEXPORTED_DEPTH = 2;
/**
 * The members that lead to the inner parts of a node. A program uses these members, but not the
 * types behind them.
 */
const INTERNALS = new Set("served services scripts kept ring strict run".split(" "));
/** The release's entry points and types that no documented name needs, and that are now internal. */
const WITHDRAWN = new Set(["ringlet/sim", "AesProvider", "CodecOptions", "SettingValues"]);
const CODE = /```[\s\S]*?```|`[^`\n]+`/g;

const [release, output] = process.argv.slice(2).map((path) => realpathSync(path));
/** The words in the code blocks and code spans of the release's manual. */
const documented = new Set(
  ["README.md", ...readdirSync(join(release, "docs"), { recursive: true }).map((n) => `docs/${n}`)]
    .filter((path) => path.endsWith(".md"))
    .flatMap((path) => readFileSync(join(release, path), "utf8").match(CODE) ?? [])
    .flatMap((code) => code.match(/\w+/g) ?? []),
);
const entries = typedEntryPoints(release).filter(({ specifier }) => !WITHDRAWN.has(specifier));
const program = ts.createProgram(
  entries.map(({ file }) => file),
  { strict: true, module: ts.ModuleKind.NodeNext, target: ts.ScriptTarget.ESNext, types: [] },
);
const checker = program.getTypeChecker();

for (const { specifier, condition, file } of entries) {
  const name = specifier.replaceAll("/", "-") + (file.endsWith(".cts") ? ".cts" : ".mts");
  const path = join(output, condition, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, programFor(specifier, file));
}

function programFor(specifier, file) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file));
  const exported = checker
    .getExportsOfModule(module)
    .filter(({ flags }) => !(flags & SymbolFlags.ClassMember))
    .map((alias) => ({
      name: alias.name === "default" ? "Default" : alias.name,
      symbol: alias.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias,
      isTypeOnly: alias.declarations.some(ts.isTypeOnlyImportOrExportDeclaration),
    }))
    .filter(({ name, symbol, isTypeOnly }) =>
      symbol.flags & SymbolFlags.Value && !isTypeOnly
        ? name === "Default" || documented.has(name)
        : !WITHDRAWN.has(name),
    );
  const own = exported.filter(({ symbol }) => isOwn(symbol));
  const types = own.filter(({ symbol }) => symbol.flags & SymbolFlags.Type);
  const values = own.filter(
    ({ symbol, isTypeOnly }) => symbol.flags & SymbolFlags.Value && !isTypeOnly,
  );
  const spell = speller(types.map(({ name }) => name));
  const names = exported.map(({ name }) => (name === "Default" ? "default as Default" : name));
  const reached = reachableTypes(types, values);
  return [
    ...names.map((name) => `import { ${name} } from "${specifier}";`),
    "declare function given<T>(): T;",
    ...types.flatMap(({ name, symbol }) =>
      usesOfType(
        referenceTo(name, symbol),
        checker.getDeclaredTypeOfSymbol(symbol),
        INPUT.test(name),
        spell,
      ),
    ),
    ...values.flatMap(({ name, symbol }) =>
      usesOfValue(name, checker.getTypeOfSymbol(symbol), spell),
    ),
    ...reached.unexported.flatMap(({ reference, type, isInput }) =>
      usesOfType(reference, type, isInput, spell),
    ),
    ...roundTrips(reached.words),
  ].join("\n");
}

function referenceTo(name, { declarations }) {
  const parameters = declarations.find((each) => each.typeParameters)?.typeParameters;
  return parameters ? `${name}<${parameters.map(() => "any")}>` : name;
}

/**
 * Finds the unexported object types and the unions of words that the exports lead to. `reference`
 * names a type by its path from an export. `isInput` is true if applications supply the value.
 */
function reachableTypes(types, values) {
  const queue = [
    ...types.map(({ name, symbol }) => ({
      reference: referenceTo(name, symbol),
      type: checker.getDeclaredTypeOfSymbol(symbol),
      isInput: INPUT.test(name),
    })),
    ...values.map(({ name, symbol }) => ({
      reference: `(typeof ${name})`,
      type: checker.getTypeOfSymbol(symbol),
      isInput: false,
    })),
  ];
  const exported = new Set(queue.map(({ type }) => type));
  const seen = new Set();
  const found = { unexported: [], words: [] };
  for (const { reference: path, type: nullable, isInput: isGiven, depth = 0 } of queue) {
    const type = checker.getNonNullableType(nullable);
    const reference = type === nullable ? path : `NonNullable<${path}>`;
    // Applications obtain instances of classes from Ringlet, and do not build them.
    const isInput = isGiven && !type.isClass();
    if (type.isUnion() && type.types.every((part) => part.isStringLiteral())) {
      found.words.push({ reference, type, isInput });
      continue;
    }
    // The kernel's functions are internal too, and many members lead to them.
    if (type.symbol?.name === "KernelExports") continue;
    if (seen.has(`${type.id} ${isInput}`)) continue;
    seen.add(`${type.id} ${isInput}`);
    const isUnexported = !exported.has(type) && isPlainObject(type);
    if (isUnexported && depth === MAX_UNEXPORTED_DEPTH) continue;
    if (isUnexported) found.unexported.push({ reference, type, isInput });
    for (const part of partsOf(reference, type, isInput)) {
      queue.push({ isInput, ...part, depth: depth + Number(isUnexported) });
    }
  }
  return found;
}

/** Returns the element of an array, the value of a promise, a function's types, or the members. */
function partsOf(reference, type, isInput) {
  const isArray = checker.isArrayType(type);
  if (isArray || type.symbol?.name === "Promise") {
    const [element] = checker.getTypeArguments(type);
    return [
      { reference: isArray ? `${reference}[number]` : `Awaited<${reference}>`, type: element },
    ];
  }
  const [signature, ...overloads] = type.getCallSignatures();
  if (signature !== undefined) {
    if (overloads.length > 0 || signature.typeParameters !== undefined) return [];
    const parameters = signature.parameters.filter((each) => !isRest(each));
    return [
      { reference: `ReturnType<${reference}>`, type: signature.getReturnType() },
      ...parameters.map((each, index) => ({
        reference: `Parameters<${reference}>[${index}]`,
        type: checker.getTypeOfSymbol(each),
        isInput: !isInput,
      })),
    ];
  }
  return checker
    .getPropertiesOfType(type)
    .filter((member) => isPublic(member) && isDocumented(member))
    .filter(({ name }) => name !== "prototype" && !INTERNALS.has(name))
    .map((each) => ({
      reference: `${reference}["${each.name}"]`,
      type: checker.getTypeOfSymbol(each),
    }));
}

/** Returns true for a class, an interface or an object type of Ringlet without type arguments. */
function isPlainObject(type) {
  if (!(type.flags & ts.TypeFlags.Object) || !isOwn(type.symbol ?? {})) return false;
  const isGeneric =
    type.aliasTypeArguments !== undefined || type.target?.typeParameters !== undefined;
  const isCallable = type.getCallSignatures().length + type.getConstructSignatures().length > 0;
  return !isGeneric && !isCallable && type.symbol.declarations.every(isInModule);
}

/** Passes the words of a result, such as a consistency level, to each input with the same words. */
function roundTrips(words) {
  const textOf = ({ types }) =>
    types
      .map(({ value }) => value)
      .sort()
      .join();
  const results = new Map();
  // The first result has the shortest path.
  for (const { reference, type, isInput } of words.toReversed()) {
    if (!isInput) results.set(textOf(type), reference);
  }
  return words
    .filter(({ type, isInput }) => isInput && results.has(textOf(type)))
    .map(({ reference, type }) => `given<${results.get(textOf(type))}>() satisfies ${reference};`);
}

/** Returns a function that prints a type, or "any" if the type needs a name outside `names`. */
function speller(names) {
  const known = new Set([...BUILT_IN.split(/\s+/), ...names]);
  const flags = TypeFormatFlags.NoTruncation | TypeFormatFlags.UseAliasDefinedOutsideCurrentScope;
  return function spell(type) {
    const text = checker.typeToString(type, undefined, flags);
    const words = text.replace(/"[^"]*"/g, "").match(TYPE_NAME) ?? [];
    if (words.every((word) => known.has(word))) return text;
    const parts = type.isUnion() ? type.types.map(spell) : ["any"];
    return parts.includes("any") ? "any" : parts.map((part) => `(${part})`).join(" | ");
  };
}

function usesOfType(reference, type, isInput, spell) {
  const value = `given<${reference}>()`;
  if (type.isUnion()) {
    return type.types.map((part) => `given<${spell(part)}>() satisfies ${reference};`);
  }
  const members = checker.getPropertiesOfType(type).filter(isPublic);
  const typeOf = (member) => checker.getTypeOfSymbol(member);
  if (!isInput) {
    const uses = members
      .filter(isDocumented)
      .flatMap((each) => usesOfValue(`${value}.${each.name}`, typeOf(each), spell));
    return [`${value};`, ...uses];
  }
  const required = members.filter(({ flags }) => !(flags & SymbolFlags.Optional));
  // Each option gets its own object, because one error in an object hides the others.
  const optional = members.filter((each) => !required.includes(each) && isDocumented(each));
  return [required, ...optional.map((each) => [...required, each])].map((some) => {
    const fields = some.map((each) => `${each.name}: given<${spell(typeOf(each))}>()`);
    return `({ ${fields.join(", ")} }) satisfies ${reference};`;
  });
}

function usesOfValue(value, type, spell) {
  const calls = [
    ...callsOf(value, type.getCallSignatures(), spell),
    ...callsOf(`new (${value})`, type.getConstructSignatures().filter(isConstructible), spell),
  ];
  return calls.length > 0 ? calls : [`${value} satisfies ${resultOf(type, spell)};`];
}

/** Calls each signature with its required arguments, and with all of them. */
function callsOf(callee, signatures, spell) {
  const calls = signatures.flatMap((signature) => {
    const all = signature.parameters.filter((each) => !isRest(each));
    // A rest parameter of a tuple type stands for required arguments.
    const hasTuple = signature.parameters
      .filter(isRest)
      .some((each) => checker.isTupleType(checker.getTypeOfSymbol(each)));
    if (hasTuple) return `${callee};`;
    return [all.slice(0, signature.minArgumentCount), all].map((parameters) => {
      const types = parameters.map((each) => spell(checker.getTypeOfSymbol(each)));
      // An argument of type `any` can select another overload.
      const isAmbiguous = signatures.length > 1 && types.includes("any");
      const result = isAmbiguous ? "any" : resultOf(signature.getReturnType(), spell);
      return `${callee}(${types.map((type) => `given<${type}>()`).join(", ")}) satisfies ${result};`;
    });
  });
  return [...new Set(calls)];
}

/** A later release may change a constant, or add a word to a list such as the error codes. */
function resultOf(type, spell) {
  return spell(checker.getBaseTypeOfLiteralType(type));
}

function isRest({ valueDeclaration }) {
  return valueDeclaration?.dotDotDotToken !== undefined;
}

function isOwn({ declarations = [] }) {
  return declarations.some((each) => each.getSourceFile().fileName.includes("/dist/types/"));
}

/** Returns false for the platform's global types, such as AbortSignal, which Ringlet redeclares. */
function isInModule(declaration) {
  return (
    ts.findAncestor(declaration, ts.isGlobalScopeAugmentation) === undefined &&
    ts.isExternalModule(declaration.getSourceFile())
  );
}

function isDocumented({ name }) {
  return documented.has(name);
}

function isPublic(member) {
  if (!/^[a-z]\w*$/i.test(member.name)) return false;
  // The members of mapped types, such as the options for settings, have no declaration.
  return !member.declarations?.length || (isOwn(member) && !isHidden(member.declarations[0]));
}

function isConstructible({ declaration }) {
  if (declaration === undefined || isHidden(declaration)) return false;
  return !(ts.getCombinedModifierFlags(declaration.parent) & ts.ModifierFlags.Abstract);
}

function isHidden(declaration) {
  return ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier;
}
