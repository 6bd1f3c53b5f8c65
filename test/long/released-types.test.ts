// Programs for the previous release compile against the current types.
import { PREVIOUS } from "./package/released.ts";
import { testTypesOf } from "./package/released-types.ts";

testTypesOf(PREVIOUS.release);
