// The parts that native exports and imports share: the key, the settings and the words of summaries.

import type { Progress } from "../../backup/progress.ts";
import { RingletError } from "../../base/errors.ts";
import { Settings } from "../../base/settings/settings.ts";
import type { Codec } from "../../codec/codec.ts";
import type { EntropyCipher } from "../../codec/entropy-format.ts";
import { EntropyError } from "../../native-snapshot/entropy-error.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { loadEntropyCipher } from "../../runtime/node/native-snapshot/entropy-cipher.ts";
import { UsageError } from "../arguments/given.ts";
import type { SnapshotMembers } from "./members.ts";
import type { SnapshotOptions } from "./snapshot-options.ts";

export function cipherOf(
  { settings }: SnapshotOptions,
  progress?: Progress,
): EntropyCipher | undefined {
  const { reconKeyFile = "", reconIvFile = "" } = settings;
  const log = { warn: (message: string) => progress?.note(message) };
  return withUsageErrors(() => loadEntropyCipher(reconKeyFile, reconIvFile, log));
}

/** Returns what the entropy channel needs. `context` starts the message if there is no key. */
export function channelOf(options: SnapshotOptions, progress: Progress, context = ""): Parts {
  const cipher = cipherOf(options, progress);
  const settings = new Settings(options.settings);
  if (cipher === undefined && !settings.get("entropyAllowPlain")) {
    throw new EntropyError(
      "ENTROPY_NO_KEY",
      `${context}give the files of the node's key, --recon-key-file and --recon-iv-file, or --entropy-allow-plain yes if it has none`,
    );
  }
  return { codec: loadCodec(), cipher, settings, progress };
}

/** Runs `read`, and reports a problem with the key files as a UsageError. */
function withUsageErrors<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    throw new UsageError(`${error.code}: ${error.message}`, { cause: error });
  }
}

export interface Parts {
  readonly codec: Codec;
  readonly cipher: EntropyCipher | undefined;
  readonly settings: Settings;
  readonly progress: Progress;
}

export const membersText = ({ members: { length } }: SnapshotMembers): string =>
  `${length} ${length === 1 ? "member" : "members"}`;

export const streamsText = (count: number): string =>
  `${count} ${count === 1 ? "stream" : "streams"}`;
