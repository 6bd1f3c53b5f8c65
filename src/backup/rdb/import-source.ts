// Finds the files of Redis or Valkey that a path stands for: an RDB file, a single append-only
// file, or all parts of an append-only folder, whichever part of the folder was named.

import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Codec } from "../../codec/codec.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { readManifest } from "../aof/manifest.ts";
import { openUnpacked, type RdbFile } from "./rdb-file.ts";

export interface SourcePart {
  readonly name: string;
  readonly file: RdbFile;
}

export interface ImportSource {
  /** The file or the manifest that is imported. */
  readonly path: string;
  /** The open files, in the order in which a server loads them. The caller closes them. */
  readonly parts: readonly SourcePart[];
  readonly hasManifest: boolean;
}

const MANIFEST_SUFFIX = ".manifest";
/** Matches the file names that a server uses in an append-only folder. */
const PART_NAME = /\.\d+\.(base\.rdb|base\.aof|incr\.aof)(\.gz)?$/;
const MANIFEST_HEAD = /^(\xef\xbb\xbf)?\s*file\s+\S/i;
const COMMANDS_HEAD = /^(\*\d+\r?\n|#TS:\d)/;

/**
 * Opens the files that `path` refers to. Returns undefined for another kind of file, such as a
 * Ringlet snapshot. Throws RdbError and file system errors.
 */
export async function openSource(path: string, codec: Codec): Promise<ImportSource | undefined> {
  if (statSync(path).isDirectory()) {
    const found = findInFolder(path);
    return found === undefined ? undefined : openSource(found, codec);
  }
  if (path.endsWith(MANIFEST_SUFFIX)) return openFolder(path, codec);
  const manifest = manifestThatLists(realpathSync(path), codec);
  if (manifest !== undefined) return openFolder(manifest, codec);
  if (PART_NAME.test(path)) {
    throw new RdbError(
      "AOF_INCOMPLETE",
      `${path} was not imported: it is only one part of an append-only folder, and no manifest beside it lists it. Import the whole folder with its manifest. To import this part alone, rename it`,
    );
  }
  const file = await openUnpacked(path);
  const { head, size } = file;
  const isAof = COMMANDS_HEAD.test(head) || (head.startsWith("#") && /\.aof$/i.test(path));
  if (file.isRdb || isAof) {
    return { path, parts: [{ name: basename(path), file }], hasManifest: false };
  }
  file.close();
  if (file.wasPacked) {
    throw new RdbError(
      "RDB_PACKED",
      `${path} is compressed, and does not contain an RDB file or append-only file; unpack it first, with gunzip, or with tar if it is an archive`,
    );
  }
  if (size > 0 && /\.aof$/i.test(path) && !head.startsWith("RINGSNAP")) {
    throw new RdbError(
      "AOF_BROKEN",
      `${path} was not imported: it starts with neither a command nor an RDB preamble. Copy it again as a binary file`,
    );
  }
  return MANIFEST_HEAD.test(head) ? openFolder(path, codec) : undefined;
}

/** Opens all parts at once, so that a server that rewrites the folder cannot take one away. */
async function openFolder(manifest: string, codec: Codec): Promise<ImportSource> {
  const parts: SourcePart[] = [];
  try {
    for (const name of readManifest(manifest, codec)) {
      const path = join(dirname(manifest), name);
      if (!existsSync(path)) {
        throw new RdbError(
          "AOF_INCOMPLETE",
          `${manifest} was not imported: it lists ${JSON.stringify(name)}, which is missing. Copy the whole folder, at a time when the server is not rewriting it`,
        );
      }
      parts.push({ name, file: await openUnpacked(path) });
    }
    return { path: manifest, parts, hasManifest: true };
  } catch (error) {
    for (const { file } of parts) file.close();
    throw error;
  }
}

/** Returns the manifest that lists a file. A server starts the names of all parts with its name. */
function manifestThatLists(path: string, codec: Codec): string | undefined {
  const name = basename(path);
  return manifestsIn(dirname(path)).find(
    (manifest) =>
      `${name}.`.startsWith(`${basename(manifest, MANIFEST_SUFFIX)}.`) &&
      readManifest(manifest, codec).includes(name),
  );
}

/** Returns the append-only file in a folder, or in a server's working directory. */
function findInFolder(folder: string): string | undefined {
  const paths = readdirSync(folder).map((name) => join(folder, name));
  const isPart = (path: string) => PART_NAME.test(path);
  const found = [
    manifestsIn(folder),
    paths.flatMap(manifestsIn),
    paths.filter((path) => path.endsWith(".aof") && !isPart(path) && !isTemporary(path)),
    // Without a manifest, openSource() refuses it with the reason.
    paths.filter(isPart).slice(0, 1),
  ].find((candidates) => candidates.length > 0);
  const dump = join(folder, "dump.rdb");
  if (found === undefined && !existsSync(dump)) return undefined;
  if (found?.length === 1) return found[0];
  const choices = (found ?? [dump]).join(" or ");
  throw new RdbError("RDB_IS_FOLDER", `${folder} is a folder; import ${choices}`);
}

/**
 * Lists the manifests in a folder. Returns an empty array if the path cannot be listed, such as a
 * file or lost+found.
 */
function manifestsIn(folder: string): string[] {
  let names: string[];
  try {
    names = readdirSync(folder);
  } catch {
    return [];
  }
  return names
    .filter((name) => name.endsWith(MANIFEST_SUFFIX) && !isTemporary(name))
    .map((name) => join(folder, name));
}

/**
 * Matches a server's temporary files during a rewrite, and the metadata files that macOS adds to a
 * copy.
 */
const isTemporary = (path: string): boolean => /^(temp-|\._)/.test(basename(path));
