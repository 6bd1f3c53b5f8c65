// JSON in the registry of data types. A document is the value of a single element without a name.

import { LOG_VERSION } from "../../base/log-version.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { CommandError } from "../commands/command.ts";
import { type ModuleType, moduleKind } from "../types/value-type.ts";
import { compactJson } from "./compact.ts";

export const JSON_TYPE: ModuleType = {
  name: "ReJSON-RL",
  kind: moduleKind(0),
  plural: "JSON documents",
  ringFormat: "jsonAndSearch",
  logVersion: LOG_VERSION.jsonAndSearch,
  probe: "JSON.TYPE",
  encoding: "raw",
  module: {
    isValid: ({ name, value }) => name.length === 0 && isCompactJson(value),
    commandOf: (key, { value }) => ["JSON.SET", key, "$", value],
  },
};

function isCompactJson(text: Uint8Array): boolean {
  try {
    return sameBytes(compactJson(text), text);
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
}
