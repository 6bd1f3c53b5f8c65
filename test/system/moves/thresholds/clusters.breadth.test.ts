import { testThresholdsFrom } from "../thresholds.ts";

testThresholdsFrom("ring", "strict");
