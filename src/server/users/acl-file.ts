/** Parses the users of an ACL file, or of the `user` lines of a configuration. */

import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import {
  checkUserName,
  newUser,
  type RuleContext,
  RuleError,
  type UserRules,
  withRules,
} from "./rules.ts";

/** The ACL file or the `user` lines of a node. Text has one character per byte. */
export interface AclSource {
  /** The name for messages. */
  readonly name: string;
  /** Throws RingletError. */
  read(): string;
  /** Replaces the file atomically. Undefined if the users are not in an ACL file. */
  readonly write: ((text: string) => void) | undefined;
}

/** Returns the source for the `aclUsers` setting, or undefined if it is empty. */
export function sourceOfLines(lines: string): AclSource | undefined {
  const text = latin1(new TextEncoder().encode(lines));
  return text === "" ? undefined : { name: "user lines", read: () => text, write: undefined };
}

const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;
const NO_BREAK_SPACE = "\xc2\xa0";

/** Throws RingletError BAD_ACL_FILE, which names the first invalid line. */
export function readUsers(text: string, name: string, context: RuleContext): UserRules[] {
  const users = new Map<string, UserRules>();
  const lines = text.replace(BYTE_ORDER_MARK, "").split(/\r\n?|\n/);
  for (const [index, line] of lines.entries()) {
    const [keyword, user, ...rules] = line.split(/[ \t]+/).filter((word) => word !== "");
    if (keyword === undefined || keyword.startsWith("#")) continue;
    try {
      if (line.includes("\0")) throw new RuleError("Null character: save the file as UTF-8");
      if (keyword.toLowerCase() !== "user" || user === undefined) {
        throw new RuleError("A line should start with user keyword followed by the username");
      }
      if ([user, ...rules].some((word) => /^["']/.test(word))) {
        throw new RuleError("Quotes have no meaning in ACL rules: remove them");
      }
      checkUserName(user);
      if (users.has(user)) throw new RuleError(`Duplicate user '${user}' found`);
      users.set(user, withRules(newUser(user, context), rules, context));
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      const rule =
        error.rule === undefined ? "" : `Error in applying operation '${shown(error.rule)}': `;
      throw new RingletError(
        "BAD_ACL_FILE",
        `${name}:${index + 1}: ${rule}${error.message.replace(/\.$/, "")}${hintFor(line, rules, error)}. No user was changed`,
      );
    }
  }
  return [...users.values()];
}

/** Returns a sentence for an error whose cause the message does not show. */
function hintFor(line: string, rules: readonly string[], { rule }: RuleError): string {
  // A no-break space is valid in a password, so passwords are never suspected.
  const isShown = rule !== undefined && shown(rule) !== "...";
  const suspects = isShown ? [rule] : line.split(/[ \t]+/).filter((word) => !/^[<>]/.test(word));
  if (suspects.some((word) => word.includes(NO_BREAK_SPACE))) {
    return ". Replace the line's no-break spaces with spaces";
  }
  const at = rule === undefined || isShown ? -1 : rules.indexOf(rule);
  if (at === -1) return "";
  return `. Check word ${at + 3} of the line. A password starts with >, and has no spaces`;
}

/** A rule that is not understood may be a password without its ">". */
const shown = (rule: string): string => (/^[-+~%&(<>]/.test(rule) ? rule.slice(0, 128) : "...");
