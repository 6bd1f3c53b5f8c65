// Data directories that a node of an older release has filled, or still uses.
import { describe } from "vitest";
import { testDirectoriesOf, testRollbackTo } from "./package/released-directories.ts";

describe.each([
  "31ed7bd0",
  "9d506c69",
  "fb668d00",
  "14b285cd",
  "d12fcb36",
  "b8d9a48f",
  "1eb10f76",
] as const)("release %s", testDirectoriesOf);

describe("release 4dfb69c", () => testRollbackTo("4dfb69c"));
