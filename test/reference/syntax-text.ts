// Converts the output of COMMAND DOCS to the syntax text that src/store/commands/syntax.ts parses.
import { type Argument, typeOfName } from "../../src/store/commands/syntax.ts";
import type { Decoded } from "../unit/store/decode-reply.ts";

export function syntaxText(all: readonly Argument[]): string {
  return all.map(textOf).join(" ");
}

function textOf(argument: Argument): string {
  const { type, token = "", optional, multiple, repeatsToken } = argument;
  const value = valueText(argument);
  const isBracketed = type === "oneof" && optional && !multiple && token === "";
  const values = type === "oneof" && !isBracketed ? `<${value}>` : value;
  const once = [token, values].filter((part) => part !== "").join(" ");
  const all = multiple ? `${once} [${repeatsToken ? once : values} ...]` : once;
  return optional ? `[${all}]` : all;
}

function valueText({ name, type, arguments: parts = [] }: Argument): string {
  if (type === "pure-token") return "";
  if (type === "oneof") return parts.map(textOf).join(" | ");
  if (type === "block") return syntaxText(parts);
  return type === typeOfName(name) ? name : `${name}:${type}`;
}

/** The arguments in what a server has answered to COMMAND DOCS about one command. */
export function argumentsIn(docs: Decoded): readonly Argument[] {
  return listOf(mapOf(docs).get("arguments") ?? []).map(argumentIn);
}

function argumentIn(decoded: Decoded): Argument {
  const facts = mapOf(decoded);
  const flags = listOf(facts.get("flags") ?? []);
  const token = facts.get("token") as string | undefined;
  return {
    name: facts.get("name") as string,
    type: facts.get("type") as Argument["type"],
    ...(token !== undefined && { token }),
    ...(flags.includes("optional") && { optional: true }),
    ...(flags.includes("multiple") && { multiple: true }),
    ...(flags.includes("multiple_token") && { repeatsToken: true }),
    ...(facts.has("arguments") && { arguments: argumentsIn(decoded) }),
  };
}

/** A map of RESP 2: names and values by turns. */
export function mapOf(decoded: Decoded): ReadonlyMap<string, Decoded> {
  const items = listOf(decoded);
  return new Map(
    items.flatMap((name, i) => (i % 2 === 0 ? [[name as string, items[i + 1]!] as const] : [])),
  );
}

function listOf(decoded: Decoded): readonly Decoded[] {
  if (!Array.isArray(decoded)) throw new Error(`no array: ${JSON.stringify(decoded)}`);
  return decoded;
}
