/**
 * Implements WITHTYPE, Upstash's option of SCAN that returns each key followed by its type. It is
 * made of SCAN and TYPE, so it also works in a ring and with a backend.
 */
import type { RespValue } from "../../codec/resp-value.ts";
import type { JsonCommand } from "./json-command.ts";
import { lowerCaseArgument } from "./unanswerable.ts";

/** Returns a SCAN without its WITHTYPE option, or undefined for any other command. */
export function withoutTypeOption(command: JsonCommand): JsonCommand | undefined {
  if (lowerCaseArgument(command[0]) !== "scan") return undefined;
  // All other options have a value.
  for (let at = 2; at < command.length; at += 2) {
    if (lowerCaseArgument(command[at]) === "withtype") return command.filter((_, i) => i !== at);
  }
  return undefined;
}

/** Runs a SCAN and adds the types. A key that is deleted in between is left out. */
export async function scanWithTypes(
  scan: JsonCommand,
  send: (command: JsonCommand) => Promise<RespValue>,
): Promise<RespValue> {
  const page = await send(scan);
  if (page.type !== "array") return page;
  const [cursor, { items: keys }] = page.items as [Bulk, { items: Bulk[] }];
  const types = await Promise.all(keys.map(({ bytes }) => send(["TYPE", bytes])));
  const failed = types.find(({ type }) => type === "error");
  if (failed !== undefined) return failed;
  const items = types.flatMap((type, i) =>
    type.type === "simple" && type.text === "none" ? [] : [keys[i]!, type],
  );
  return { type: "array", items: [cursor, { type: "array", items }] };
}

type Bulk = Extract<RespValue, { type: "bulk" }>;

/** Returns a command for use in a transaction, where SCAN and TYPE must be one command. */
export function asOneCommand(command: JsonCommand): JsonCommand {
  const scan = withoutTypeOption(command);
  return scan === undefined ? command : ["EVAL_RO", SCRIPT, 0, ...scan.slice(1)];
}

const SCRIPT = `local page = redis.call("SCAN", unpack(ARGV))
local typed = {}
for i, key in ipairs(page[2]) do
  typed[2 * i - 1] = key
  typed[2 * i] = redis.call("TYPE", key).ok
end
return {page[1], typed}`;
