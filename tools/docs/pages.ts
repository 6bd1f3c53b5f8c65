// Lists the documentation pages, by their paths relative to the repository root.
import { readdirSync } from "node:fs";

const ROOT = new URL("../../", import.meta.url);

/** The folders that have pages at any depth. */
const FOLDERS = [".ci", "assembly", "bench", "docs", "src", "test", "tools"];

/** Returns the Markdown pages of the repository root, of the manual, and beside the code. */
export function pageNames(): readonly string[] {
  const paths = [...readdirSync(ROOT), ...FOLDERS.flatMap((folder) => pathsUnder(folder))];
  return paths.filter((path) => path.endsWith(".md")).sort();
}

/** Returns true for the pages that the package does not contain. */
export function isForDevelopers(name: string): boolean {
  return !/^(README\.md$|CHANGELOG\.md$|docs\/)/.test(name);
}

/** Returns the file URL of a page. */
export function pathOf(name: string): URL {
  return new URL(name, ROOT);
}

/** Returns the files and folders in a folder at any depth, except for installed packages. */
export function pathsUnder(folder: string): string[] {
  return readdirSync(pathOf(folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === "node_modules") return [];
    const path = `${folder}/${entry.name}`;
    return entry.isDirectory() ? [path, ...pathsUnder(path)] : [path];
  });
}
