// The registry of data types.

import { JSON_TYPE } from "../json/type.ts";
import { KIND } from "../kernel/kernel-types.ts";
import { SUGGESTIONS_TYPE } from "../suggestions/type.ts";
import type { ValueType } from "./value-type.ts";

const VALUE_TYPES: readonly ValueType[] = [
  ...Object.entries(KIND).map(([name, kind]) => ({ name, kind })),
  JSON_TYPE,
  SUGGESTIONS_TYPE,
];

/** Returns the type with a kind, or undefined if there is none. */
export const typeOfKind = (kind: number): ValueType | undefined =>
  VALUE_TYPES.find((type) => type.kind === kind);
