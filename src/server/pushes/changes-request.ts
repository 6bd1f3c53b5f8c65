// Parses the arguments of RINGLET CHANGES.

import type { ArgumentReader } from "../../store/arguments.ts";
import type { FollowedKeys } from "../../store/changes/followers.ts";
import { syntaxError } from "../../store/command.ts";

export interface ChangesRequest {
  readonly followed: FollowedKeys;
  readonly withValues: boolean;
  readonly withElements?: boolean | undefined;
  /** The position to resume from. Undefined to receive only new changes. */
  readonly from: string | undefined;
}

/** Returns true for RINGLET CHANGES OFF. */
export const endsFollowing = (args: ArgumentReader): boolean =>
  args.length === 3 && args.word(2) === "off";

/** Parses the request. Throws CommandError on a syntax error. */
export function readChangesRequest(args: ArgumentReader, database: number): ChangesRequest {
  const keys: Uint8Array[] = [];
  const prefixes: Uint8Array[] = [];
  let from: string | undefined;
  let withValues = false;
  let withElements = false;
  for (let i = 2; i < args.length; i++) {
    const word = args.word(i);
    if (word === "values" || word === "elements") {
      withValues ||= word === "values";
      withElements ||= word === "elements";
      continue;
    }
    if (++i === args.length) throw syntaxError();
    if (word === "key") keys.push(args.bytes(i));
    else if (word === "prefix") prefixes.push(args.bytes(i));
    else if (word === "from") from = args.text(i);
    else throw syntaxError();
  }
  if (keys.length + prefixes.length === 0 || (withValues && withElements)) throw syntaxError();
  return { followed: { database, keys, prefixes }, withValues, withElements, from };
}
