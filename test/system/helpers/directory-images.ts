// Copies and restores data directories, as the snapshot of a volume does.
import { cpSync, lstatSync, rmSync } from "node:fs";
import { testDirectory } from "./certificates.ts";

/** Copies a directory, and returns a function that puts the copy in its place. */
export function takeImage(folder: string): () => void {
  const image = testDirectory();
  cpSync(folder, image, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
  return () => {
    rmSync(folder, { recursive: true });
    cpSync(image, folder, { recursive: true });
  };
}
