// Programs for releases 0.3.0 to 0.7.0 compile against the current types.
import { describe } from "vitest";
import { testTypesOf } from "./package/released-types.ts";

describe.each(["31ed7bd0", "9d506c69", "fb668d00", "14b285cd", "d12fcb36"] as const)(
  "release %s",
  testTypesOf,
);
