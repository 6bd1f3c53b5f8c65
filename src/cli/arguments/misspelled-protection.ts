// Refuses to start a server without a protection that a misnamed variable asks for.

import { nearest } from "../../base/nearest.ts";
import { variableOf } from "../../base/settings/flag.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { unknownAmong } from "./environment.ts";
import { type Environment, UsageError } from "./given.ts";

/**
 * `settings` are those of the flags, the variables and the file. An unknown variable is accepted if
 * the protection is in effect anyway, because a script may read it. Throws UsageError.
 */
export function refuseMisspelledProtection(
  environment: Environment,
  settings: Partial<SettingValues>,
): void {
  for (const { from } of unknownAmong(environment)) {
    const letters = from.slice(variableOf("").length).toLowerCase().replace(/[-_]/g, "");
    const stem = letters.replace(/(file)?(path)?$/, "");
    const meant = PROTECTIONS.find(({ stems }) => stems.some((known) => resembles(stem, known)));
    if (meant === undefined || !meant.isMissing(settings)) continue;
    throw new UsageError(
      `the variable ${from} is unknown, so ${meant.effect}: set ${variableOf(meant.flag)} to ${meant.value}, or unset ${from}`,
    );
  }
}

interface Protection {
  readonly flag: string;
  /** What the right variable contains. */
  readonly value: string;
  /** The names that users give the variable, without separators and without "file" or "path". */
  readonly stems: readonly string[];
  isMissing(settings: Partial<SettingValues>): boolean;
  readonly effect: string;
}

const PROTECTIONS: readonly Protection[] = [
  {
    flag: "requirepass",
    value: "the password",
    stems: ["requirepass", "requirepassword", "password", "passwd", "pass", "pwd", "auth"],
    isMissing: ({ password, aclFile, aclUsers }) => !password && !aclFile && !aclUsers,
    effect: "the server would have no password",
  },
  {
    flag: "aclfile",
    value: "the path of the ACL file",
    stems: ["acl", "aclfile", "aclusers"],
    isMissing: ({ aclFile, aclUsers }) => !aclFile && !aclUsers,
    effect: "the server would not load its ACL users",
  },
  {
    flag: "ticket-keys",
    value: "the path of the file with the keys",
    stems: ["ticketkeys", "ticketsecret"],
    isMissing: ({ ticketKeysFile, password }) => !ticketKeysFile && !password,
    effect: "clients would need no ticket",
  },
  {
    flag: "disable-commands",
    value: "the names of the commands",
    stems: ["disablecommands", "disabledcommands", "renamecommand"],
    isMissing: ({ disabledCommands }) => !disabledCommands,
    effect: "no command would be disabled",
  },
  {
    flag: "tls-cert-file",
    value: "the path of the certificate",
    stems: ["tlscert", "tlscertfile", "tlscertificate", "sslcert"],
    isMissing: ({ tlsCertFile }) => !tlsCertFile,
    effect: "the connections of clients would not be encrypted",
  },
  {
    flag: "peer-tls-cert-file",
    value: "the path of the certificate",
    stems: ["peertlscert", "peertlscertfile", "peertlscertificate"],
    isMissing: ({ peerTlsCertFile }) => !peerTlsCertFile,
    effect: "the links between members would not use TLS",
  },
  {
    flag: "bucket-key",
    value: "the encryption key",
    stems: ["bucketkey", "bucketencryptionkey", "encryptionkey"],
    isMissing: ({ bucket, bucketKey }) => Boolean(bucket) && !bucketKey,
    effect: "the data in the bucket would not be encrypted",
  },
];

/** Shorter names must match exactly, because too many other words are close to them. */
const SHORTEST_WITH_TYPOS = 8;

const resembles = (stem: string, known: string): boolean =>
  stem === known ||
  (known.length >= SHORTEST_WITH_TYPOS &&
    stem.slice(0, 2) === known.slice(0, 2) &&
    Math.abs(stem.length - known.length) <= 1 &&
    nearest(stem, [known]) !== undefined);
