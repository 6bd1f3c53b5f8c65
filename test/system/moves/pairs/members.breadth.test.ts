import { testPairsFrom } from "../table.ts";

testPairsFrom("members");
