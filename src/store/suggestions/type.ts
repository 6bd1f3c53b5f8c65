// The entry of this type in the registry of data types.

import { moduleKind, type ValueType } from "../types/value-type.ts";

export const SUGGESTIONS_TYPE: ValueType = { name: "trietype0", kind: moduleKind(1) };
