import { testPairsFrom } from "../table.ts";

testPairsFrom("ring");
