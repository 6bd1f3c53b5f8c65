// The entry of this type in the registry of data types.

import { moduleKind, type ValueType } from "../types/value-type.ts";

export const JSON_TYPE: ValueType = { name: "ReJSON-RL", kind: moduleKind(0) };
