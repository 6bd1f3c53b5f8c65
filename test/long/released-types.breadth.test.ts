// Programs for releases 0.4.0 and 0.3.0 compile against the current types.
import { describe } from "vitest";
import { testTypesOf } from "./package/released-types.ts";

describe.each(["9d506c69", "fb668d00", "14b285cd", "d12fcb36"] as const)("release %s", testTypesOf);
