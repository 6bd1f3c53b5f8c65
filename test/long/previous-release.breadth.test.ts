// Rings whose members are partly release 0.2.0.
import { testMixedRing } from "./package/mixed-ring.ts";

testMixedRing("b8d9a48f");
