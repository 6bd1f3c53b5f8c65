// Rings whose members are partly release 0.7.0, 0.6.0, 0.5.0, 0.4.0, 0.3.0 or 0.2.0.
import { testMixedRing } from "./package/mixed-ring.ts";

testMixedRing("31ed7bd0");
testMixedRing("9d506c69");
testMixedRing("fb668d00");
testMixedRing("14b285cd");
testMixedRing("d12fcb36");
testMixedRing("b8d9a48f");
