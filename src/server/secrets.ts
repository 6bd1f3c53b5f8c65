// Removes passwords and tickets from the commands that MONITOR and the command logs show.

import type { Setting } from "../base/settings/setting.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";

/** Returns the words of a command, with "(redacted)" in place of each secret. */
export function withoutSecrets(words: readonly string[]): string[] {
  const word = (index: number) => words[index]?.toLowerCase() ?? "";
  const redact = (isSecret: (index: number) => boolean) =>
    words.map((text, index) => (isSecret(index) ? "(redacted)" : text));
  switch (word(0)) {
    case "auth":
      return redact((index) => index >= 1);
    case "acl":
      return redact((index) => /^(set|get|del)user$/.test(word(1)) && index >= 2);
    case "hello":
      return redact((index) => index >= 2);
    case "migrate":
      return redact(
        (index) =>
          index > MIGRATE_OPTIONS &&
          (/^auth2?$/.test(word(index - 1)) || word(index - 2) === "auth2"),
      );
    case "config":
      return redact((index) => word(1) === "set" && index >= 3 && isSecretName(word(index - 1)));
    case "ringlet":
      // RINGLET ONCE wraps another command. Nested wrappers are redacted, to bound the recursion.
      if (word(1) !== "once") break;
      if (word(3) === "ringlet") return redact((index) => index >= 5);
      return [...words.slice(0, 3), ...withoutSecrets(words.slice(3))];
  }
  return [...words];
}

/** The index of MIGRATE's first option. */
const MIGRATE_OPTIONS = 6;

/** Matches the credentials in Redis's configuration, which clients may also send to Ringlet. */
const REDIS_SECRET = /pass$|^(master|primary)(auth|user)$/;

function isSecretName(name: string): boolean {
  const isNamedSecret = (setting: Setting) =>
    setting.type === "text" &&
    setting.secret &&
    (setting.flag === name || setting.redisNames?.includes(name) === true);
  return REDIS_SECRET.test(name) || Object.values<Setting>(SETTINGS).some(isNamedSecret);
}
