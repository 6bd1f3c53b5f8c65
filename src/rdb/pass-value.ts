// Skips a value of the RDB format without decoding its strings, which may be damaged.

import { passModule } from "./module-items.ts";
import type { RdbInput } from "./rdb-input.ts";
import { readRest } from "./read-stream.ts";
import { isStreamType, kindOf, TYPE } from "./value-types.ts";

/** The first length byte of a score in text that stands for NaN or an infinity. */
const SPECIAL_SCORE = 253;

/** Moves to the end of a value. Throws RdbError if its lengths do not show where that is. */
export function passValue(input: RdbInput, type: number, version: number): void {
  const string = () => input.longString();
  const length = () => input.length();
  const number = () => input.take(8);
  const scoreText = () => {
    const bytes = input.u8();
    if (bytes < SPECIAL_SCORE) input.take(bytes);
  };
  const elements = (...parts: readonly (() => unknown)[]) => {
    for (let left = input.count(); left > 0; left--) for (const pass of parts) pass();
  };
  if (type === TYPE.module) {
    input.integer();
    passModule(input);
    return;
  }
  // This throws for an unknown type.
  kindOf(type, version);
  if (type === TYPE.hashExpiringOfRedis || type === TYPE.hashListpackExpiring) number();
  if (type === TYPE.list || type === TYPE.set || type === TYPE.listOfZiplists) elements(string);
  else if (type === TYPE.hash || isStreamType(type)) elements(string, string);
  else if (type === TYPE.hashExpiring) elements(string, string, number);
  else if (type === TYPE.hashExpiringOfRedis) elements(length, string, string);
  else if (type === TYPE.zset) elements(string, number);
  else if (type === TYPE.zsetText) elements(string, scoreText);
  else if (type === TYPE.listOfListpacks) elements(length, string);
  else string();
  if (isStreamType(type)) readRest(input, type);
}
