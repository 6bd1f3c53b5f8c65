/** Loads the key and IV of the entropy channel from files. */
import { readFileSync } from "node:fs";
import type { Logger } from "../../../base/logger.ts";
import type { EntropyCipher } from "../../../codec/entropy-format.ts";
import { EntropyError } from "../../../native-snapshot/entropy-error.ts";
import { hasInvisibleMaterial, readMaterial } from "../../../native-snapshot/key-material.ts";
import { whyNot } from "../files/named-file.ts";

/**
 * Reads both files, or returns undefined if neither is configured. Throws EntropyError
 * ENTROPY_NO_KEY if only one is configured, ENTROPY_KEY_UNREADABLE, ENTROPY_KEY_TOO_SHORT or
 * ENTROPY_BAD_PEM.
 */
export function loadEntropyCipher(
  keyFile: string,
  ivFile: string,
  log?: Pick<Logger, "warn">,
): EntropyCipher | undefined {
  if (keyFile === "" && ivFile === "") return undefined;
  if (keyFile === "" || ivFile === "") {
    const [given, lacking] = keyFile === "" ? ["iv", "key"] : ["key", "iv"];
    throw new EntropyError(
      "ENTROPY_NO_KEY",
      `--recon-${given}-file is given without --recon-${lacking}-file: the entropy channel needs both`,
    );
  }
  return { key: load("key", keyFile, log), iv: load("IV", ivFile, log) };
}

function load(what: "key" | "IV", path: string, log?: Pick<Logger, "warn">): Uint8Array {
  let file: Uint8Array;
  try {
    file = readFileSync(path);
  } catch (cause) {
    throw new EntropyError(
      "ENTROPY_KEY_UNREADABLE",
      `the ${what} material of the entropy channel cannot be read: ${whyNot(path, cause)}`,
      { cause },
    );
  }
  const material = readMaterial(what, path, file);
  if (hasInvisibleMaterial(file)) {
    log?.warn(
      `The ${what} in ${path} includes white space, a byte order mark or UTF-16, because it is the first 16 bytes of the file. It is weaker, and differs from the same text in a plain file. Save the file as ASCII at both ends, and keep the old file for existing snapshots.`,
    );
  }
  return material;
}
