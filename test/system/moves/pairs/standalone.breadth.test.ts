import { testPairsFrom } from "../table.ts";

testPairsFrom("standalone");
