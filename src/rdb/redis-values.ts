/** Implements ValueFormat with the RDB format of Redis. */

import { digestKeys } from "../digest/digest-keys.ts";
import type { ValueFormat } from "../store/value-format.ts";
import { dumpValue, dumpValues } from "./dump-value.ts";
import { dumpFunctions, readFunctions } from "./functions.ts";
import { restoreValue } from "./restore-value.ts";

export const redisValues: ValueFormat = {
  dump: dumpValue,
  dumpSeveral: dumpValues,
  digestSeveral: digestKeys,
  restore: restoreValue,
  dumpFunctions,
  readFunctions,
};
