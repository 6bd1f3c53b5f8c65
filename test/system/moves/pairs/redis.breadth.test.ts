import { testPairsFrom } from "../table.ts";

testPairsFrom("redis");
