// Removes passwords and tickets from the commands that MONITOR and the command logs show.

import type { Setting } from "../base/settings/setting.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";

/** Returns the words of a command, with "(redacted)" in place of each secret. */
export function withoutSecrets(words: readonly string[]): string[] {
  const word = (index: number) => words[index]?.toLowerCase() ?? "";
  const redact = (isSecret: (index: number) => boolean) =>
    words.map((text, index) => (isSecret(index) ? "(redacted)" : text));
  /** Redacts the command that starts at an index. Nested wrappers are hidden, to bound the recursion. */
  const wrapping = (start: number) =>
    /^(ringlet|command)$/.test(word(start)) || word(start + 1) === "dryrun"
      ? redact((index) => index >= start + 2)
      : [...words.slice(0, start), ...withoutSecrets(words.slice(start))];
  switch (word(0)) {
    case "auth":
      return redact((index) => index >= 1);
    case "acl":
      if (word(1) === "dryrun") return wrapping(3);
      return redact((index) => /^(set|get|del)user$/.test(word(1)) && index >= 2);
    case "hello":
      return redact((index) => index >= 2);
    case "migrate":
      return redact(
        (index) =>
          index > MIGRATE_OPTIONS &&
          (/^auth2?$/.test(word(index - 1)) || word(index - 2) === "auth2"),
      );
    case "replicaof":
    case "slaveof":
      // A URL with a login is refused, but the command is logged.
      return redact((index) => word(index).includes("@"));
    case "config":
      if (word(1) !== "set") break;
      return redact((index) => isSecretName(word(index - 1)) || NAME_AND_SECRET.test(word(index)));
    case "command":
      if (word(1).startsWith("getkeys")) return wrapping(2);
      break;
    case "ringlet":
      if (word(1) === "once") return wrapping(3);
  }
  return [...words];
}

/** The index of MIGRATE's first option. */
const MIGRATE_OPTIONS = 6;

/** Matches the credentials in Redis's configuration, also with a mistyped end of the name. */
const REDIS_SECRET = /pass$|^(requirepa|(master|primary)(auth|user))/;
/** Matches a name and its value in one argument, such as requirepass=secret. */
const NAME_AND_SECRET = /^[\w-]*(pass|auth|token)[=:\s]/;

function isSecretName(name: string): boolean {
  const isNamedSecret = (setting: Setting) =>
    setting.type === "text" &&
    setting.secret &&
    (setting.flag === name || setting.redisNames?.includes(name) === true);
  return REDIS_SECRET.test(name) || Object.values<Setting>(SETTINGS).some(isNamedSecret);
}
