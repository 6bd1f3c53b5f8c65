// Suggestion dictionaries in the registry of data types. An element's name is the suggested string.

import { LOG_VERSION } from "../../base/log-version.ts";
import { moduleKind, type ValueType } from "../types/value-type.ts";

export const SUGGESTIONS_TYPE: ValueType = {
  name: "trietype0",
  kind: moduleKind(1),
  plural: "suggestion dictionaries",
  ringFormat: "jsonAndSearch",
  logVersion: LOG_VERSION.jsonAndSearch,
  probe: "FT.SUGLEN",
  encoding: "raw",
};
