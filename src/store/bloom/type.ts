// Bloom filters in the registry of data types. src/base/layouts/filters.ts defines their elements.

import { FILTER } from "../../base/layouts/filters.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import type { ValueType } from "../types/value-type.ts";

export const FILTER_TYPE: ValueType = {
  name: "MBbloom--",
  kind: FILTER.kind,
  plural: "Bloom filters",
  ringFormat: "bloomFilters",
  logVersion: LOG_VERSION.bloomFilters,
  probe: "BF.CARD",
  encoding: "raw",
};
