/** Finds out whose table a disk holds, before a kernel exists that could load it. */
import { DISK_ENTRY_AT } from "../../base/layouts/disk.ts";
import { frameHead } from "../../link/frame.ts";
import type { Disk } from "./disk.ts";
import {
  FILE_FRAME,
  FOUNDING_NODE,
  HEAD,
  type Owner,
  persistedFiles,
  readFacts,
  STANDALONE_NODE,
} from "./files.ts";

/** Enough for the first entry of a file, which has only metadata. */
const FIRST_ENTRY_BYTES = 4096;

/**
 * Returns the kind of node that has written the table files. "none" means that there are no readable
 * files, or only those of a node whose cluster had not formed. Loading the table verifies the files.
 */
export function storedOwner(disk: Disk): "standalone" | "member" | "none" {
  const nodes = persistedFiles(disk.names()).map(({ name }) => ownerOfFile(disk, name)?.node);
  const node = nodes.find((one) => one !== undefined && one !== FOUNDING_NODE);
  if (node === undefined) return "none";
  return node === STANDALONE_NODE ? "standalone" : "member";
}

function ownerOfFile(disk: Disk, name: string): Owner | undefined {
  const bytes = new Uint8Array(FIRST_ENTRY_BYTES);
  try {
    disk.read(name, HEAD.length + DISK_ENTRY_AT.frames, bytes);
    const { type, length } = frameHead(bytes);
    return type === FILE_FRAME.facts ? readFacts(bytes.subarray(0, length)) : undefined;
  } catch {
    // The file is damaged, or a running node has just deleted it.
    return undefined;
  }
}
