// JSON in the registry of data types. A document is the value of a single element without a name.

import { LOG_VERSION } from "../../base/log-version.ts";
import { moduleKind, type ValueType } from "../types/value-type.ts";

export const JSON_TYPE: ValueType = {
  name: "ReJSON-RL",
  kind: moduleKind(0),
  plural: "JSON documents",
  ringFormat: "jsonAndSearch",
  logVersion: LOG_VERSION.jsonAndSearch,
  probe: "JSON.TYPE",
  encoding: "raw",
};
