// Programs for releases 0.4.0 and 0.3.0 compile against the current types.
import { testTypesOf } from "./package/released-types.ts";

testTypesOf("14b285cd");
testTypesOf("d12fcb36");
