/**
 * Parses commands written as URL paths: /set/key/value?EX=100 means SET key value EX 100. A segment
 * may be empty, and may contain any percent-encoded bytes. A request body becomes one more
 * argument, between those of the path and those of the query.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import type { JsonCommand } from "./json-command.ts";

/** The parsed target of a request. */
export interface Target {
  /** The raw path, with exactly one leading slash. */
  readonly path: string;
  /** The arguments from the query, in order, without the token. */
  readonly parameters: readonly Uint8Array[];
  /** The token from the query, for applications that cannot send headers. */
  readonly token: Uint8Array | undefined;
}

const TOKEN = "_token";

export function readTarget(target: string): Target {
  const [path, query] = cut(target, "?");
  const parameters: Uint8Array[] = [];
  let token: Uint8Array | undefined;
  for (const pair of query === undefined || query === "" ? [] : query.split("&")) {
    const [name, value] = cut(pair.replaceAll("+", " "), "=");
    if (name === TOKEN) token = decodePart(value ?? "");
    else parameters.push(decodePart(name), ...(value === undefined ? [] : [decodePart(value)]));
  }
  return { path: path.replace(/^\/*/, "/"), parameters, token };
}

/** Splits `text` at the first `mark`. The second part is undefined if there is no mark. */
function cut(text: string, mark: string): [string, string | undefined] {
  const at = text.indexOf(mark);
  return at === -1 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

/** Returns the command for any path other than "/". */
export function pathCommand({ path, parameters }: Target, body: Uint8Array): JsonCommand {
  const parts = path.slice(1).split("/").map(decodePart);
  return [...parts, ...(body.length === 0 ? [] : [body]), ...parameters];
}

/** Percent-decodes a segment. A % that does not start a valid escape stands for itself. */
function decodePart(text: string): Uint8Array {
  const byte = (_: string, digits: string) => String.fromCharCode(Number.parseInt(digits, 16));
  return fromLatin1(text.replace(/%([\da-f]{2})/gi, byte));
}
