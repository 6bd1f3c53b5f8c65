import { testThresholdsFrom } from "../thresholds.ts";

testThresholdsFrom("standalone", "proxy");
