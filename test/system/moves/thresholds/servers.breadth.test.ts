import { testThresholdsFrom } from "../thresholds.ts";

testThresholdsFrom("redis", "valkey");
