// Writes TypeScript programs that use everything that a built release declares, for
// test/long/released-types.test.ts. Usage: node tools/released-programs.mjs <release> <output>
//
// Each entry point gets <output>/<export condition>/<name>.mts, or .cts for require(). The program
// imports every export, reads every member, builds every options object and calls every signature.
// It spells out the types of the release. A type that an application cannot name becomes `any`.
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

// TypeScript 7 has no stable compiler API.
const ts = createRequire(new URL("runtimes/", import.meta.url))("typescript5");
const { SymbolFlags, TypeFormatFlags } = ts;

const BUILT_IN = `any unknown never void undefined null boolean true false number bigint string object
  readonly Promise Uint8Array ArrayBuffer ArrayBufferLike Map ReadonlyMap Set ReadonlySet Record
  Readonly Partial Iterable AsyncIterable AbortSignal Error URL Request Response Blob ReadableStream
  ArrayBufferView SharedArrayBuffer`;
/** A word that is not the name of a property or a parameter. */
const TYPE_NAME = /\b[a-z_]\w*\b(?!\??:)/gi;
/** The names of types that applications build. Their members may accept more in a later release. */
const INPUT = /(Options|Settings|Argument)$/;

const [release, output] = process.argv.slice(2).map((path) => realpathSync(path));
const entries = entryPoints();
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

function entryPoints() {
  const { exports } = JSON.parse(readFileSync(join(release, "package.json"), "utf8"));
  return Object.entries(exports).flatMap(([path, target]) =>
    Object.entries(target.types ? { node: target } : target)
      .filter(([, { types }]) => types !== undefined)
      .map(([condition, { types }]) => ({
        specifier: `ringlet${path.slice(1)}`,
        condition: condition === "import" || condition === "require" ? "node" : condition,
        file: join(release, types),
      })),
  );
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
    }));
  const own = exported.filter(({ symbol }) => isOwn(symbol));
  const types = own.filter(({ symbol }) => symbol.flags & SymbolFlags.Type);
  const values = own.filter(
    ({ symbol, isTypeOnly }) => symbol.flags & SymbolFlags.Value && !isTypeOnly,
  );
  const spell = speller(types.map(({ name }) => name));
  const names = exported.map(({ name }) => (name === "Default" ? "default as Default" : name));
  return [
    ...names.map((name) => `import { ${name} } from "${specifier}";`),
    "declare function given<T>(): T;",
    ...types.flatMap(({ name, symbol }) => usesOfType(name, symbol, spell)),
    ...values.flatMap(({ name, symbol }) =>
      usesOfValue(name, checker.getTypeOfSymbol(symbol), spell),
    ),
  ].join("\n");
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

function usesOfType(name, symbol, spell) {
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  const parameters = symbol.declarations.find((each) => each.typeParameters)?.typeParameters;
  const reference = parameters ? `${name}<${parameters.map(() => "any")}>` : name;
  const value = `given<${reference}>()`;
  if (type.isUnion()) {
    return type.types.map((part) => `given<${spell(part)}>() satisfies ${reference};`);
  }
  const members = checker.getPropertiesOfType(type).filter(isPublic);
  const typeOf = (member) => checker.getTypeOfSymbol(member);
  if (!INPUT.test(name)) {
    const uses = members.flatMap((each) =>
      usesOfValue(`${value}.${each.name}`, typeOf(each), spell),
    );
    return [`${value};`, ...uses];
  }
  const required = members.filter(({ flags }) => !(flags & SymbolFlags.Optional));
  // Each option gets its own object, because one error in an object hides the others.
  const optional = members.filter((each) => !required.includes(each));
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
    const all = signature.parameters.filter((each) => !each.valueDeclaration?.dotDotDotToken);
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

function isOwn({ declarations = [] }) {
  return declarations.some((each) => each.getSourceFile().fileName.includes("/dist/types/"));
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
