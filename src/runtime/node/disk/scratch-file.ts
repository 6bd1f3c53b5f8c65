/** Temporary files that disappear when they are closed or the process exits. */
import { randomUUID } from "node:crypto";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Scratch } from "../../../native-snapshot/staged-bytes.ts";
import { remove } from "../files/busy-files.ts";

/**
 * Returns a function that opens temporary files in `folder`. An empty string selects the system's
 * temporary directory.
 */
export const scratchFiles = (folder: string) => async (): Promise<Scratch> => {
  const path = join(folder === "" ? tmpdir() : folder, `ringlet-${randomUUID()}`);
  const file = await open(path, "wx+", 0o600);
  let end = 0;
  try {
    // An unlinked file is removed on its last close, even if the process crashes.
    await remove(path);
  } catch (error) {
    await file.close();
    throw error;
  }
  return {
    async append(bytes) {
      for (let done = 0; done < bytes.length;) {
        const { bytesWritten } = await file.write(bytes, done, bytes.length - done, end);
        done += bytesWritten;
        end += bytesWritten;
      }
    },
    async read(at, length) {
      const bytes = new Uint8Array(length);
      for (let done = 0; done < length;) {
        const { bytesRead } = await file.read(bytes, done, length - done, at + done);
        if (bytesRead === 0) throw new Error("the temporary file is truncated");
        done += bytesRead;
      }
      return bytes;
    },
    close: () => file.close(),
  };
};
