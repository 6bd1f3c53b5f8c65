import { testPairsFrom } from "../table.ts";

testPairsFrom("strict");
